/** Makes the first record of a snapshot's run: its plan, contracts, approvals and settings. */
import {
  decodeOpening,
  encodeCompiledPlan,
  rebuildRunBeforeEvents,
  requiredApprovalPrompt,
  type Run
} from "@toolscope/core/internal/shared/storedRuns"
import * as Context from "effect/Context"
import * as Predicate from "effect/Predicate"
import type { Json } from "effect/Schema"
import { damaged, type SavedCall, type Snapshot } from "./format.ts"

/** The position of a run in its job. */
export interface Placement {
  readonly place: string
  readonly top?: string
  readonly epoch?: number
  readonly session?: { readonly id: string; readonly epoch: number; readonly request: number }
}

export interface Opened {
  readonly plan: Json
  readonly settings: { readonly [name: string]: unknown }
  readonly [field: string]: unknown
}

export const makeStubRun = (opened: Opened): Run => rebuildRunBeforeEvents(decodeOpening(opened as Json), opened.plan)

/** The oldest snapshots derive all names from the id of the run. */
export const namesOf = ({ fanout, runId }: Snapshot): NonNullable<Snapshot["fanout"]["opening"]> =>
  fanout.opening ?? { rules: 1, keys: runId, questionIds: runId }

const listCallNodes = (node: unknown): ReadonlyArray<{ readonly call: unknown }> =>
  Predicate.hasProperty(node, "call")
    ? [node]
    : Predicate.isObjectOrArray(node)
      ? Object.values(node).flatMap(listCallNodes)
      : []

export const openingOf = (snapshot: Snapshot, placement: Placement): Opened => {
  const { calls, plan } = snapshot.fanout
  const { approval: rule, budget, ...limits } = snapshot.settings
  const nodes = listCallNodes(plan)
  if (nodes.length !== calls.length) throw damaged(`its plan has ${nodes.length} calls, but it lists ${calls.length}`)
  const isInline = (i: number): boolean => !("params" in nodes[i]!)
  const questionsByCall = Map.groupBy(snapshot.questions, ({ call }) => call)
  const approvalOf = ({ id }: SavedCall) => questionsByCall.get(id)?.find(({ kind }) => kind === "approval")
  const opened = {
    plan,
    contracts: Object.fromEntries(calls.map(({ contract, id }, i) => [isInline(i) ? id : nodes[i]!.call, contract])),
    // only a question tells the name of an inline Effect
    names: Object.fromEntries(
      calls.flatMap(({ id }, i) => (isInline(i) ? (questionsByCall.get(id) ?? []) : []).map(({ tool }) => [id, tool]))
    ),
    settings: {
      id: snapshot.runId,
      top: placement.place,
      epoch: 1,
      ...placement,
      ...namesOf(snapshot),
      ...limits,
      ...(budget && { budget: Object.entries(budget) }),
      isShared: budget !== undefined || calls.some(({ contract }) => "resource" in contract)
    },
    approvals: []
  }
  const { compiled } = makeStubRun(opened)
  const specs = compiled.calls()
  const stranger = calls.find(({ id }, i) => specs[i]?.id !== id)
  if (stranger !== undefined) throw damaged(`its plan has no call ${stranger.id} at that position`)
  const approvals = specs.flatMap((spec, i) => {
    const call = calls[i]!
    // the oldest snapshots have only the rule, and no prompts of the approvals to come
    const promptByRule =
      call.attempts === 0 ? requiredApprovalPrompt(spec, { approval: rule, services: Context.empty() }) : undefined
    const prompt = approvalOf(call)?.prompt ?? call.approvalPrompt ?? promptByRule
    return prompt === undefined ? [] : [[spec.index, prompt]]
  })
  // Only a tool knows which parameters are secret. So readers of the log see those that an approver saw, and no others.
  const shownParams = new Map(
    specs.map(({ index, plannedJson }, i) => {
      const call = calls[i]!
      return [index, call.hasNoSecrets ? plannedJson : (approvalOf(call)?.params ?? "<redacted>")]
    })
  )
  const maskedPlan = encodeCompiledPlan(compiled, ({ index }) => shownParams.get(index)).json
  return { ...opened, shown: maskedPlan, approvals }
}
