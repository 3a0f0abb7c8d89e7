/**
 * The law about atomic scopes around code, whose undos span several runs.
 */
import { type EffectTrace, stateAfter } from "./fates.ts"
import { type Complain, law } from "./law.ts"
import {
  always,
  type CallTrace,
  canUndo,
  type Event,
  type Of,
  type Run,
  wasCutOff,
  wasLeftBehind,
  wasResumed
} from "./runIndex.ts"

const isBefore = ({ whole }: Run, a: Event, b: Event): boolean => whole.place(a) < whole.place(b)

/** Whether the atomic scope around the run had been discarded before this event. */
export const isAfterDiscard = (run: Run, event: Event): boolean =>
  run.index.discarded !== undefined && isBefore(run, run.index.discarded, event)

/** The events of the scope's undo in this run. A call that was left behind is undone separately, once it has ended. */
const undosOf = (run: Run): ReadonlyArray<Event> =>
  run.index.calls
    .filter((call) => !wasLeftBehind(call))
    .flatMap(({ events }) => events)
    .filter((event) => event.type.startsWith("effect.compensat") && isAfterDiscard(run, event))

export const allOrNothing = law(
  "Z18",
  "An atomic scope undoes everything",
  "An atomic scope discards a fan-out once, after that fan-out has closed. Then each effect that can be undone is `compensated` or `compensationFailed`: those of later fan-outs first, and all within the scope's `undo`.",
  (run, complain) => {
    const { closed, discarded } = run.index
    if (discarded === undefined) return
    const all = run.events.filter(({ type }) => type === "fanout.discarded")
    if (all.length > 1) complain("the fan-out was discarded twice", all)
    if (closed === undefined || isBefore(run, discarded, closed))
      complain("the fan-out was discarded before it had closed", [discarded, closed])
    checkOrder(run, discarded, complain)
    for (const event of undosOf(run))
      if (event.time - discarded.time > discarded.undo + run.tolerance && !wasResumed(run, discarded, event))
        complain(`the scope was still being undone after ${event.time - discarded.time} ms`, [discarded, event])
    for (const call of run.index.calls) checkComplete(run, call, discarded, complain)
  }
)

const checkOrder = (run: Run, { scope }: Of<"fanout.discarded">, complain: Complain): void => {
  const [first] = undosOf(run).toSorted((a, b) => run.whole.place(a) - run.whole.place(b))
  if (first === undefined || run.index.closed === undefined) return
  for (const later of run.whole.runs.values()) {
    if (later.index.discarded?.scope !== scope || !isBefore(run, run.index.closed, later.index.opened!)) continue
    const overtaken = undosOf(later).find((event) => isBefore(run, first, event))
    if (overtaken !== undefined)
      complain(`the fan-out was undone before ${later.id}, which came later`, [first, overtaken])
  }
}

const checkComplete = (run: Run, call: CallTrace, discarded: Event, complain: Complain): void => {
  // the caller of a handler that never continues finishes the undo, but only if it has the time and the tools
  if (run.incomplete || wasLeftBehind(call) || wasCutOff(run)) return
  const isUndoable = (effect: EffectTrace) => {
    const [first] = effect.events
    const author = first && run.whole.runOf(first)?.index.call(first.call)
    return author !== undefined && always(author, canUndo)
  }
  for (const { events, key } of [...call.effects, ...call.inner].filter(isUndoable)) {
    const state = stateAfter(events)
    if (state === "committed" || state === "unknown")
      complain(`${key} is ${state}, but its atomic scope was discarded`, [...events, discarded])
  }
}
