/**
 * Says where a crash struck, by the events that its write adds to the journal.
 */
import { type Journal, type Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import type { Fault } from "./faults.ts"
import type { Write } from "./storage.ts"
import type { Trial } from "./trial.ts"

type Words = readonly [before: string, after: string]

const stored = (what: string): Words => [`before ${what} was stored`, `just after ${what} was stored`]

/** The first that a tick has names it. */
const byEvent: ReadonlyArray<readonly [Journal.Event["type"], Words]> = [
  [
    "effect.compensated",
    ["after the undo of % had acted, before that was stored", "just after the undo of % was stored"]
  ],
  ["effect.committed", ["after % had acted, before its result was stored", "just after the change of % was stored"]],
  ["attempt.ended", ["after % had run, before its result was stored", "just after the result of % was stored"]],
  ["effect.compensating", stored("the start of the undo of %")],
  ["effect.intended", stored("the start of a commit of %")],
  ["attempt.started", stored("the start of %")],
  ["question.asked", stored("the question of %")],
  ["question.answered", stored("the answer to %")],
  ["fanout.closed", stored("the end of a fan-out")]
]

const wordsOf = Effect.fnUntraced(function* (
  { calls, storage: { log } }: Trial,
  write: Write
): Effect.fn.Return<Words, Log.LogError> {
  const { session } = write
  if (write._tag !== "tick") {
    const what = session.includes("#") ? "a record beside the session" : "a message or a reply"
    return stored(write._tag === "drop" ? `the removal of ${what}` : what)
  }
  const earlier = (yield* log.read(session)).slice(0, write.position)
  const logOf = (ticks: typeof earlier): Log.Log => ({ ...log, read: () => Effect.succeed(ticks) })
  const [without, within] = [logOf(earlier), logOf([...earlier, write.tick])]
  const [before, after] = [yield* Session.journal(without, session), yield* Session.journal(within, session)]
  const runs = yield* Session.runs(within, session)
  const toolOf = (run: string, call: string): string => {
    const start = after.find((event) => event.type === "attempt.started" && event.run === run && event.call === call)
    const begun = start?.type === "attempt.started" ? calls.get(start.key) : undefined
    return (
      (begun ?? runs.find(({ report }) => report.runId === run)?.report.calls.find(({ id }) => id === call))?.tool ??
      call
    )
  }
  for (const [type, words] of byEvent) {
    const isOfType = (event: Journal.Event) => event.type === type
    const event = after.filter(isOfType)[before.filter(isOfType).length]
    if (event === undefined) continue
    const name = () => ("call" in event ? `\`${toolOf(event.run, event.call)}\`` : "")
    return [words[0].replace("%", name), words[1].replace("%", name)]
  }
  return stored(
    (yield* Session.status(within, session)) === "open" ? "the progress of the program" : "the end of the program"
  )
})

export const crashWords = (trial: Trial, { how }: Fault, write: Write): Effect.Effect<string, Log.LogError> =>
  Effect.map(wordsOf(trial, write), ([before, after]) => `crashed ${how === "crash before" ? before : after}`)
