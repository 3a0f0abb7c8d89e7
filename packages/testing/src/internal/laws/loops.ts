/**
 * Limits a planner: it must not repeat a call that keeps failing in the same way while nothing changes, and a tool has a limited number of further attempts.
 *
 * `limits.loop` is the number of equal failures after which a call is refused.
 */
import * as Predicate from "effect/Predicate"
import type { Complain } from "./law.ts"
import { hasHandlerBegun, type CallTrace, type Event, type Run } from "./runIndex.ts"
import type { Session } from "./whole.ts"

export const checkLoops = (session: Session, complain: Complain): void => {
  const { loop = Infinity, retryRatio } = session.opened?.limits ?? {}
  const failures = new Map<string, { readonly errorText: string; readonly events: ReadonlyArray<Event> }>()
  const checkPlannedCalls = ({ index }: Run) => {
    for (const call of index.calls) {
      const failureStreak = failures.get(callSignatureOf(call) ?? "")
      if (failureStreak !== undefined && failureStreak.events.length >= loop)
        complain(
          `${call.id} was planned again after it had failed ${failureStreak.events.length} times with: ${failureStreak.errorText}`,
          [...failureStreak.events, index.opened]
        )
    }
  }
  const recordSettledCall = (call: CallTrace, event: Event) => {
    // a failure counts against the parameters that ran
    const key = callSignatureOf(call, call.report?.editedParams)
    const { effects = [], error, outcome } = call.report ?? {}
    if (outcome === "Succeeded" && effects.some(({ state }) => state === "committed")) failures.clear()
    if (key === undefined || !call.attempts.some(hasHandlerBegun)) return
    if (outcome === "Succeeded") failures.delete(key)
    if (error === undefined || (outcome !== "Failed" && outcome !== "Unknown")) return
    const errorText = `${error._tag}: ${error.message}`
    const previous = failures.get(key)
    failures.set(key, { errorText, events: [...(previous?.errorText === errorText ? previous.events : []), event] })
  }
  const steps: Array<readonly [at: Event, step: () => void]> = []
  for (const event of session.events)
    if (event.type === "session.failuresForgotten") steps.push([event, () => failures.clear()])
  for (const run of session.cohorts) {
    const { calls, opened } = run.index
    if (opened !== undefined) steps.push([opened, () => checkPlannedCalls(run)])
    for (const call of calls)
      for (const event of call.settled.slice(0, 1)) steps.push([event, () => recordSettledCall(call, event)])
  }
  for (const [, step] of steps.sort(([a], [b]) => session.whole.place(a) - session.whole.place(b))) step()
  if (retryRatio !== undefined) checkRetryRatio(session, retryRatio, complain)
}

/** The tool and its parameters. `undefined` for an inline Effect, which cannot be compared. */
const callSignatureOf = ({ node: { params, tool } }: CallTrace, edited?: unknown): string | undefined =>
  params === undefined || params === "custom" ? undefined : `${tool} ${canonicalJson(edited ?? params)}`

const canonicalJson = (json: unknown): string =>
  JSON.stringify(json, (_, value: unknown) =>
    Predicate.isObject(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value
  )

/** Every tool has this many further attempts, whatever the ratio. */
const baseRetryAllowance = 10

const checkRetryRatio = (session: Session, ratio: number, complain: Complain): void => {
  const callCountByTool = new Map<string, number>()
  const retriesByTool = new Map<string, Array<Event>>()
  for (const { index } of session.runs) {
    for (const { attempts, events, node } of index.calls) {
      if (events.some(({ type }) => type === "call.queued"))
        callCountByTool.set(node.tool, (callCountByTool.get(node.tool) ?? 0) + 1)
      const retryStarts = attempts.filter(({ number }) => number > 1).flatMap(({ started }) => started)
      retriesByTool.set(node.tool, [...(retriesByTool.get(node.tool) ?? []), ...retryStarts])
    }
  }
  for (const [tool, events] of retriesByTool) {
    const maxRetries = baseRetryAllowance + ratio * (callCountByTool.get(tool) ?? 0)
    if (events.length > Math.max(0, maxRetries))
      complain(`${tool} had ${events.length} further attempts, but the limit is ${maxRetries}`, events)
  }
}
