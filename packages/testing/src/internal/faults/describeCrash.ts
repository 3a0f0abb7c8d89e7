/**
 * Says where a crash struck, by the events that its write adds to the journal.
 */
import { type Journal, type Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import type { Fault } from "./faults.ts"
import type { Write } from "./storage.ts"
import type { Trial } from "./trial.ts"

type CrashWording = readonly [before: string, after: string]

const wordingForStoring = (what: string): CrashWording => [`before ${what} was stored`, `just after ${what} was stored`]

/** The first of these events that the write adds decides the wording. `%` stands for the name of the tool. */
const wordingByEvent: ReadonlyArray<readonly [Journal.Event["type"], CrashWording]> = [
  [
    "effect.compensated",
    ["after the undo of % had acted, before that was stored", "just after the undo of % was stored"]
  ],
  ["effect.committed", ["after % had acted, before its result was stored", "just after the change of % was stored"]],
  ["attempt.ended", ["after % had run, before its result was stored", "just after the result of % was stored"]],
  ["effect.compensating", wordingForStoring("the start of the undo of %")],
  ["effect.intended", wordingForStoring("the start of a commit of %")],
  ["attempt.started", wordingForStoring("the start of %")],
  ["question.asked", wordingForStoring("the question of %")],
  ["question.answered", wordingForStoring("the answer to %")],
  ["fanout.closed", wordingForStoring("the end of a fan-out")]
]

const findWording = Effect.fnUntraced(function* (
  { callsByKey, storage: { log } }: Trial,
  write: Write
): Effect.fn.Return<CrashWording, Log.LogError> {
  const { session } = write
  if (write._tag !== "tick") {
    const what = session.includes("#") ? "a record beside the session" : "a message or a reply"
    return wordingForStoring(write._tag === "drop" ? `the removal of ${what}` : what)
  }
  const earlierTicks = (yield* log.read(session)).slice(0, write.position)
  const logWithTicks = (ticks: typeof earlierTicks): Log.Log => ({ ...log, read: () => Effect.succeed(ticks) })
  const [logBeforeWrite, logAfterWrite] = [logWithTicks(earlierTicks), logWithTicks([...earlierTicks, write.tick])]
  const [before, after] = [
    yield* Session.journal(logBeforeWrite, session),
    yield* Session.journal(logAfterWrite, session)
  ]
  const runs = yield* Session.runs(logAfterWrite, session)
  const findToolName = (run: string, call: string): string => {
    const start = after.find((event) => event.type === "attempt.started" && event.run === run && event.call === call)
    const startedCall = start?.type === "attempt.started" ? callsByKey.get(start.key) : undefined
    return (
      (startedCall ?? runs.find(({ report }) => report.runId === run)?.report.calls.find(({ id }) => id === call))
        ?.tool ?? call
    )
  }
  for (const [type, wording] of wordingByEvent) {
    const isOfType = (event: Journal.Event) => event.type === type
    const event = after.filter(isOfType)[before.filter(isOfType).length]
    if (event === undefined) continue
    const quoteToolName = () => ("call" in event ? `\`${findToolName(event.run, event.call)}\`` : "")
    return [wording[0].replace("%", quoteToolName), wording[1].replace("%", quoteToolName)]
  }
  return wordingForStoring(
    (yield* Session.status(logAfterWrite, session)) === "open"
      ? "the progress of the program"
      : "the end of the program"
  )
})

export const describeCrash = (trial: Trial, { mode }: Fault, write: Write): Effect.Effect<string, Log.LogError> =>
  Effect.map(findWording(trial, write), ([before, after]) => `crashed ${mode === "crash before" ? before : after}`)
