/**
 * A **write** is what a conversation remembers of one call with side effects. It is plain data, and the same whether it
 * comes from a live run or from the log.
 */
import { isCallError } from "../../CallError.ts"
import * as Contract from "../../Contract.ts"
import { canonical, defined, sanitizeWhole, text } from "../data/json.ts"
import { type CallSpec, keyOf, placeInside } from "../plan/node.ts"
import type { Repeat } from "../plan/repeat.ts"
import type { KnownEffect } from "../run/effects.ts"
import { asSeen, type CallFacts } from "../run/facts.ts"
import { kindOf, type LooseKind } from "../run/looseEnds.ts"
import type { Run } from "../run/runState.ts"

/** A change of the call itself that may be in effect. Without `kind`, it has certainly happened. */
export interface OwnChange {
  readonly ordinal: number
  readonly key: string
  readonly order: number
  readonly kind?: LooseKind
}

/** An undo of the change under `key`, by its own call or by a caller. */
export interface Undo {
  readonly key: string
  readonly order: number
  readonly hasSucceeded: boolean
}

export interface Write {
  /** The session in the log, if there is one. */
  readonly session?: string
  readonly place: string
  readonly index: number
  /** The places of its child runs begin with this. */
  readonly inside: string
  readonly tool: string
  /** The parameters as JSON with sorted keys. They include secrets. */
  readonly params: string
  readonly contract: Contract.Data
  /** The key of its first change. A retry of its caller makes the call again under this key. */
  readonly key: string
  readonly at: number
  /** `failed`: the tool itself has returned an error. `refused`: the call was held back as a repeat. */
  readonly end: "open" | "succeeded" | "failed" | "unanswered" | "refused"
  readonly changes: ReadonlyArray<OwnChange>
  readonly undos: ReadonlyArray<Undo>
  readonly leftBehind: boolean
  readonly repeat?: Repeat
}

/** An inline Effect has no parameters by which two calls could be equal. */
export const isWrite = ({ contract, node }: CallSpec): boolean => contract.effect !== "none" && !node.inline

export const paramsOf = ({ paramsJson }: CallSpec): string => JSON.stringify(canonical(sanitizeWhole(paramsJson ?? {})))

export const undoOf = ({ isUndoing, key, order, state }: KnownEffect): Undo | undefined =>
  state === "compensated" || state === "compensationFailed" || isUndoing === true
    ? { key, order, hasSucceeded: state === "compensated" }
    : undefined

export const writeOf = (session: string | undefined, { now, opening }: Run, call: CallFacts): Write => {
  const { effects, history, spec, startedAt } = call
  const key = keyOf(opening, spec, 0)
  return {
    ...defined({ session, repeat: opening.repeats?.[spec.index] }),
    place: opening.place,
    index: spec.index,
    inside: placeInside(opening, spec),
    tool: spec.tool.name,
    params: paramsOf(spec),
    contract: Contract.toData(spec.contract),
    key,
    at: (startedAt ?? now).time,
    end: endOf(call),
    changes: isOrphan(call) ? [{ ordinal: 0, key, order: -1, kind: "doubt" }] : changesOf(call),
    undos: effects.flatMap((effect) => undoOf(effect) ?? []),
    leftBehind: history.leftBehind
  }
}

/** A tool that commits at start records its change only when it ends, which the log may never have seen. */
const isOrphan = ({ history, isRunning, spec }: CallFacts): boolean =>
  isRunning && history.orphan !== "notBegun" && Contract.actsAtStart(spec.contract)

const changesOf = (call: CallFacts): ReadonlyArray<OwnChange> =>
  call.history.own.map(asSeen).flatMap((effect) => {
    const { key, order, ordinal, state } = effect
    if (state === "absent" || state === "compensated") return []
    return [{ ordinal, key, order, ...defined({ kind: kindOf(call, effect) }) }]
  })

const endOf = ({ end, isRunning, settledAt, stop }: CallFacts): Write["end"] => {
  if (isRunning || (end === undefined && settledAt === undefined)) return "open"
  if (end?._tag === "success") return "succeeded"
  if (end?._tag === "refused" && end.error?.reason._tag === "RepeatRefused") return "refused"
  if (end?._tag === "malformed") return "failed"
  return end?._tag === "failure" && stop === undefined && !isLost(end.error) ? "failed" : "unanswered"
}

/** The client of an MCP server reports a missing answer as an error of the tool. */
const isLost = (error: unknown): boolean =>
  text(isCallError(error) && error.reason._tag === "Rejected" ? error.reason.error : error, "_tag") === "McpAnswerLost"
