/**
 * The law about atomic scopes around code, whose undos span several runs.
 */
import { type EffectTrace, effectStateAfter } from "./effectTraces.ts"
import { type Complain, law } from "./law.ts"
import {
  holdsForAllContracts,
  type CallTrace,
  canUndo,
  type Event,
  type EventOf,
  type Run,
  wasCallerCutOff,
  wasLeftBehind,
  wasResumedBetween
} from "./runIndex.ts"
import { undoExtensionMillis } from "./delays.ts"

const isBefore = ({ whole }: Run, a: Event, b: Event): boolean => whole.place(a) < whole.place(b)

/** Whether the atomic scope around the run had been discarded before this event. */
export const isAfterDiscard = (run: Run, event: Event): boolean =>
  run.index.discarded !== undefined && isBefore(run, run.index.discarded, event)

/** The events of the scope's undo in this run. A call that was left behind is undone separately, once it has ended. */
const scopeUndoEvents = (run: Run): ReadonlyArray<Event> =>
  run.index.calls
    .filter((call) => !wasLeftBehind(call))
    .flatMap(({ events }) => events)
    .filter((event) => event.type.startsWith("effect.compensat") && isAfterDiscard(run, event))

export const allOrNothing = law(
  "Z18",
  "An atomic scope undoes everything",
  "An atomic scope discards a fan-out once, after that fan-out has closed. Then each effect that can be undone is `compensated` or `compensationFailed`: those of later fan-outs first, and all within the scope's `undo`, which grows by the waits for writes in flight.",
  (run, complain) => {
    const { closed, discarded } = run.index
    if (discarded === undefined) return
    const discardEvents = run.events.filter(({ type }) => type === "fanout.discarded")
    if (discardEvents.length > 1) complain("the fan-out was discarded twice", discardEvents)
    if (closed === undefined || isBefore(run, discarded, closed))
      complain("the fan-out was discarded before it had closed", [discarded, closed])
    checkUndoOrder(run, discarded, complain)
    const runsOfScope = [...run.whole.runs.values()].filter(({ index }) => index.discarded?.scope === discarded.scope)
    for (const event of scopeUndoEvents(run)) {
      const limitMillis = discarded.undo + undoExtensionMillis(runsOfScope, event, discarded.undo)
      if (event.time - discarded.time > limitMillis + run.tolerance && !wasResumedBetween(run, discarded, event))
        complain(`the scope was still being undone after ${event.time - discarded.time} ms`, [discarded, event])
    }
    for (const call of run.index.calls) checkAllUndone(run, call, discarded, complain)
  }
)

const checkUndoOrder = (run: Run, { scope }: EventOf<"fanout.discarded">, complain: Complain): void => {
  const [firstUndo] = scopeUndoEvents(run).toSorted((a, b) => run.whole.place(a) - run.whole.place(b))
  if (firstUndo === undefined || run.index.closed === undefined) return
  for (const laterRun of run.whole.runs.values()) {
    if (laterRun.index.discarded?.scope !== scope || !isBefore(run, run.index.closed, laterRun.index.opened!)) continue
    const overtakenUndo = scopeUndoEvents(laterRun).find((event) => isBefore(run, firstUndo, event))
    if (overtakenUndo !== undefined)
      complain(`the fan-out was undone before ${laterRun.id}, which came later`, [firstUndo, overtakenUndo])
  }
}

const checkAllUndone = (run: Run, call: CallTrace, discarded: Event, complain: Complain): void => {
  // the caller of a handler that never continues finishes the undo, but only if it has the time and the tools
  if (run.incomplete || wasLeftBehind(call) || wasCallerCutOff(run)) return
  const isUndoable = (effect: EffectTrace) => {
    const [first] = effect.events
    const originatingCall = first && run.whole.runOf(first)?.index.call(first.call)
    return originatingCall !== undefined && holdsForAllContracts(originatingCall, canUndo)
  }
  for (const { events, key } of [...call.effects, ...call.inner].filter(isUndoable)) {
    const state = effectStateAfter(events)
    if (state === "committed" || state === "unknown")
      complain(`${key} is ${state}, but its atomic scope was discarded`, [...events, discarded])
  }
}
