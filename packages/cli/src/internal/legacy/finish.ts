/**
 * Runs a fan-out without a log to its end, and writes its snapshot if it is suspended.
 */
import { type Fanout, type FanoutError, Journal, Questions, Report, Snapshot } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import type * as Scope from "effect/Scope"
import type { JournalFile } from "../journal/journalFile.ts"
import type { Refusal } from "../refusal.ts"
import { bugLines } from "../run/bugs.ts"
import { isTerminal, openJournal, record, type Result, type Running, terminal } from "../run/launch.ts"
import { questionLines, type Suspension } from "../run/suspension.ts"
import { openDisplay, showRun } from "../terminal/display.ts"
import { flag, shellLine } from "../terminal/shell.ts"
import { oneLine } from "../terminal/text.ts"
import type { Step } from "../tools/sources.ts"
import { writeSnapshot } from "./snapshotFile.ts"

/** Signs and verifies snapshots with the key in the environment, if there is one. */
export const withKey = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> => {
  const key = process.env["TOOLSCOPE_SNAPSHOT_KEY"] ?? ""
  return Effect.provideService(effect, Snapshot.Key, key === "" ? undefined : Redacted.make(key))
}

export const journalOf = ({ flags }: Running): Effect.Effect<Step<JournalFile | undefined>, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.promise(() => openJournal(flags.journal)),
    ({ value }) => Effect.promise(async () => value?.close())
  )

interface Run {
  readonly start: Effect.Effect<Fanout.Handle<unknown, unknown>, Refusal, Scope.Scope>
  readonly journal: JournalFile | undefined
  /** The events before the snapshot that the run continues. A new run has none. */
  readonly past: ReadonlyArray<Journal.Event>
  /** The file for the next snapshot. */
  readonly target: string
}

/** `written` is the file of the next snapshot. */
export const finish = (
  running: Running,
  { journal: file, past, start, target }: Run
): Effect.Effect<Extract<Result, { _tag: "report" }> & { readonly written?: string }, Refusal, Scope.Scope> =>
  Effect.gen(function* () {
    const { flags, output, scene } = running
    // a plan from standard input leaves no room for answers there
    const asks = flags.plan !== "-" && isTerminal(flags)
    const journal = yield* record(running, file, { id: running.runId, isContinued: past.length > 0 })
    const display = yield* openDisplay(running, () => asks && scene.isAsking)
    for (const event of past) {
      scene.note(event)
      display.recall(event)
    }
    const shown = yield* showRun(journal, display)
    const questions = yield* Layer.build(asks ? yield* terminal(flags, display) : Questions.suspend)
    const handle = yield* start.pipe(Effect.provide(questions), Effect.provideService(Journal.Current, journal))
    running.stop = (reason) => void Effect.runFork(handle.stop(reason))
    const report = yield* handle.report
    const suspended = Snapshot.suspensionOf(report)
    // before any output, because nothing else can continue the run
    const kept = suspended && keep(running, suspended, target)
    yield* shown
    yield* Effect.ignore(journal.flush)
    for (const line of [...bugLines(report), ...(kept?.lines ?? [])]) output.error(line)
    return {
      _tag: "report",
      report: Report.toJson(report),
      journal: file?.failure ?? report.journalRefused,
      suspension: kept?.suspension,
      ...(kept?.path === undefined ? {} : { written: kept.path })
    }
  })

const keep = ({ flags }: Running, { questions, refused, snapshot }: FanoutError.Suspended<unknown>, target: string) => {
  const { path, problems } = writeSnapshot(target, snapshot)
  const obstacles = Snapshot.obstaclesOf(snapshot)
  const next =
    path === undefined || obstacles.length > 0
      ? undefined
      : shellLine([
          ...["toolscope", "resume", /^-/.test(path) ? `./${path}` : path],
          ...flags.tools.flatMap((path) => flag("--tools", path)),
          ...flag("--mcp", flags.mcp),
          ...flag("--journal", flags.journal),
          ...flag("--answer", `${questions[0]?.id ?? "ID"}=ANSWER`)
        ])
  const lines = [
    ...refused.map(({ message }) => `toolscope: an answer was not accepted: ${oneLine(message)}`),
    `toolscope: suspended; ${questions.length === 1 ? "1 question is" : `${questions.length} questions are`} open:`,
    ...questionLines(questions),
    ...problems.map((problem) => `toolscope: the snapshot could not be written to ${oneLine(problem)}`),
    ...obstacles.map((why) => `toolscope: ${oneLine(why)}: run this plan with --log instead of --snapshot`),
    ...(next === undefined
      ? ["toolscope: this run cannot continue"]
      : [`the snapshot is ${oneLine(path!)}; answer and continue with`, `  ${oneLine(next)}`])
  ]
  return { path, lines, suspension: { questions, refused: [], next, problems } satisfies Suspension }
}
