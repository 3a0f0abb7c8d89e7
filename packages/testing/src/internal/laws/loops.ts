/**
 * Limits a planner: it must not repeat a call that keeps failing in the same way while nothing changes, and a tool has a limited number of further attempts.
 */
import * as Predicate from "effect/Predicate"
import type { Complain } from "./law.ts"
import { began, type CallTrace, type Event, type Run } from "./runIndex.ts"
import type { Session } from "./whole.ts"

export const checkLoops = (session: Session, complain: Complain): void => {
  const { loop = Infinity, retryRatio } = session.opened?.limits ?? {}
  const failures = new Map<string, { readonly way: string; readonly events: ReadonlyArray<Event> }>()
  const planned = ({ index }: Run) => {
    for (const call of index.calls) {
      const failed = failures.get(keyOf(call) ?? "")
      if (failed !== undefined && failed.events.length >= loop)
        complain(`${call.id} was planned again after it had failed ${failed.events.length} times with: ${failed.way}`, [
          ...failed.events,
          index.opened
        ])
    }
  }
  const settled = (call: CallTrace, event: Event) => {
    // a failure counts against the parameters that ran
    const key = keyOf(call, call.report?.editedParams)
    const { effects = [], error, outcome } = call.report ?? {}
    if (outcome === "Succeeded" && effects.some(({ state }) => state === "committed")) failures.clear()
    if (key === undefined || !call.attempts.some(began)) return
    if (outcome === "Succeeded") failures.delete(key)
    if (error === undefined || (outcome !== "Failed" && outcome !== "Unknown")) return
    const way = `${error._tag}: ${error.message}`
    const before = failures.get(key)
    failures.set(key, { way, events: [...(before?.way === way ? before.events : []), event] })
  }
  const steps: Array<readonly [at: Event, step: () => void]> = []
  for (const event of session.events)
    if (event.type === "session.failuresForgotten") steps.push([event, () => failures.clear()])
  for (const run of session.cohorts) {
    const { calls, opened } = run.index
    if (opened !== undefined) steps.push([opened, () => planned(run)])
    for (const call of calls)
      for (const event of call.settled.slice(0, 1)) steps.push([event, () => settled(call, event)])
  }
  for (const [, step] of steps.sort(([a], [b]) => session.whole.place(a) - session.whole.place(b))) step()
  if (retryRatio !== undefined) checkPace(session, retryRatio, complain)
}

/** The tool and its parameters. `undefined` for an inline Effect, which cannot be compared. */
const keyOf = ({ node: { params, tool } }: CallTrace, edited?: unknown): string | undefined =>
  params === undefined || params === "custom" ? undefined : `${tool} ${canonical(edited ?? params)}`

const canonical = (json: unknown): string =>
  JSON.stringify(json, (_, value: unknown) =>
    Predicate.isObject(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value
  )

/** Every tool has this many further attempts, whatever the ratio. */
const first = 10

const checkPace = (session: Session, ratio: number, complain: Complain): void => {
  const calls = new Map<string, number>()
  const further = new Map<string, Array<Event>>()
  for (const { index } of session.runs) {
    for (const { attempts, events, node } of index.calls) {
      if (events.some(({ type }) => type === "call.queued")) calls.set(node.tool, (calls.get(node.tool) ?? 0) + 1)
      const mine = attempts.filter(({ number }) => number > 1).flatMap(({ started }) => started)
      further.set(node.tool, [...(further.get(node.tool) ?? []), ...mine])
    }
  }
  for (const [tool, events] of further) {
    const most = first + ratio * (calls.get(tool) ?? 0)
    if (events.length > Math.max(0, most))
      complain(`${tool} had ${events.length} further attempts, but the limit is ${most}`, events)
  }
}
