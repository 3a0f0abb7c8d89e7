/**
 * `toolscope run --remote`: a server runs the plan, and we show what it tells us as if the plan ran here.
 */
import type { Api } from "@toolscope/cluster"
import { type Question, Questions } from "@toolscope/core"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import type * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { approvalRequest } from "../args/approvals.ts"
import type { RunFlags } from "../args/arguments.ts"
import type { JournalFile } from "../journal/journalFile.ts"
import { describe } from "../describe.ts"
import { type Fault, fault, type FaultTag, Refusal } from "../refusal.ts"
import { readAnswers } from "../sessions/answers.ts"
import { userName } from "../sessions/user.ts"
import { runLine } from "../terminal/commandLine.ts"
import { openDisplay } from "../terminal/display.ts"
import { sessionFlag } from "../terminal/shell.ts"
import { oneLine } from "../terminal/text.ts"
import { Asking } from "./asking.ts"
import { closeIn, endedBefore, isTerminal, record, type Result, type Running, terminal } from "./launch.ts"
import { newRunId } from "./runId.ts"
import { linesOf, type Suspension } from "./suspension.ts"

/** A URL cannot hold "." or ".." as a segment. */
const isSessionId = (id: string): boolean => /^(?!\.\.?$)[\w.:@-]{1,150}$/.test(id)

/** Finds the flags that do not work with `--remote`. */
export const misplaced = (flags: RunFlags): ReadonlyArray<Fault> => [
  ...[
    ...(flags.tools.length > 0 ? ["--tools"] : []),
    ...(flags.mcp === undefined ? [] : ["--mcp"]),
    ...(flags.log === undefined ? [] : ["--log"])
  ].map((flag) => fault(`remove ${flag}: with --remote, the server has its own`, "BadUsage")),
  ...(flags.takeOver
    ? [fault("remove --take-over: with --remote, the server decides where a session runs", "BadUsage")]
    : []),
  ...(/^https?:\/\/[^@/]+(\/|$)/i.test(flags.remote!)
    ? []
    : [fault("--remote must be an address such as http://127.0.0.1:4321, without a user or a password", "BadUsage")]),
  ...(isSessionId(flags.session ?? "any")
    ? []
    : [
        fault(
          'with --remote, --session must be 1 to 150 characters long, contain only letters, digits and _.:@-, and not be "." or ".."',
          "BadUsage"
        )
      ]),
  // a local run continues from its journal, but the server may start a plan before any event reaches the file
  ...(flags.journal !== undefined && flags.session === undefined
    ? [fault("with --remote, --journal cannot prevent a second run of the plan: add --session NAME", "BadUsage")]
    : []),
  ...(flags.trace === undefined
    ? []
    : [
        fault(
          "with --remote, replace --trace with --journal FILE and --session NAME, then run `toolscope trace FILE`",
          "BadUsage"
        )
      ])
]

export const runRemote = (
  running: Running,
  document: Schema.Json,
  file: JournalFile | undefined
): Effect.Effect<Result, Refusal, Scope.Scope> =>
  Effect.gen(function* () {
    const { flags, output } = running
    const Client = yield* Effect.promise(() => import("@toolscope/cluster/Client"))
    const token = process.env["TOOLSCOPE_TOKEN"] ?? ""
    if (token === "")
      return yield* new Refusal({ faults: [fault("put a token of the server into TOOLSCOPE_TOKEN", "BadUsage")] })

    const send = Effect.gen(function* () {
      const { sessions } = yield* Client.Client
      const id = flags.session ?? newRunId()
      running.remoteSession = id
      const params = { id }
      const past = yield* sessions
        .show({ params })
        .pipe(Effect.catchTag("NoSession", () => Effect.succeed({ runs: [], questions: [] })))
      const { faults, value } = readAnswers(past.questions, flags)
      if (faults.length > 0) return yield* new Refusal({ faults })
      if (flags.answer.length + flags.deny.length > 0) {
        const by = flags.by ?? userName()
        const answers = value.answers as { readonly [id: string]: Schema.Json }
        const payload = {
          answers,
          deny: value.deny,
          ...Client.documentOf(document),
          ...(by === undefined ? {} : { by })
        }
        yield* sessions.reply({ params, payload })
      }
      const isContinued = past.runs.length > 0
      // standard input had the plan, so it cannot have answers
      const asks = flags.plan !== "-" && isTerminal(flags)
      const scope = yield* Scope.Scope
      let asking: Asking | undefined
      const display = yield* openDisplay(running, () => asking?.isBusy === true)
      if (asks) {
        const policy = Context.get(yield* Layer.build(yield* terminal(flags, display)), Questions.Current)
        asking = policy && new Asking(policy, sessions, id, scope)
      }
      const journal = yield* record(running, file, { id, isContinued })
      journal.listen(display.note)
      const stopped = Deferred.makeUnsafe<boolean>()
      // asks again: a session that moves between runners hears nothing
      const stop = Effect.repeat(Effect.ignore(sessions.stop({ params })), Schedule.spaced("1 second"))
      running.stop = () => {
        Deferred.doneUnsafe(stopped, Effect.succeed(false))
        Effect.runFork(Effect.forkIn(stop, scope))
      }

      let hasStarted = false
      /** After a reconnect, a server with other tools or tokens may refuse a running plan. We must not report that nothing started. */
      const refusedLate = (why: string): End => {
        const message = `the plan has started, but the server now refuses it (${why}). Correct that, then run the command again with ${sessionFlag(id)}`
        return { error: { _tag: "Disconnected", message } }
      }
      const followed = Client.run(id, { document, ...approvalRequest(flags) }).pipe(
        Stream.tap(({ event }) =>
          Effect.sync(() => {
            if (event === undefined) return
            hasStarted ||= event.type === "attempt.started"
            journal.write(event)
            asking?.note(event)
          })
        ),
        Stream.runLast,
        Effect.map((last) => Option.getOrThrow(last).end!),
        Effect.map((end) =>
          hasStarted && "error" in end && end.error._tag === "Refused" ? refusedLate(end.error.message) : end
        ),
        // this is not a refusal, because the server may have stored the request
        Effect.catchTag(["HttpClientError", "Disconnected", "Unavailable"], (error): Effect.Effect<End, Refusal> => {
          if (error._tag === "HttpClientError" && error.response?.status === 413)
            return new Refusal({ faults: [fault("the plan is too large for the server: split it", "BadServer")] })
          const message = `lost the connection to the server (${describe(error)}). The plan may have started: to reconnect, run the command again with ${sessionFlag(id)}`
          return Effect.succeed<End>({ error: { _tag: "Disconnected", message } })
        }),
        Effect.catch((error) => (hasStarted ? Effect.succeed(refusedLate(explain(error))) : Effect.fail(error)))
      )
      let end: End
      for (;;) {
        const replied = asking?.replied ?? []
        end = yield* followed
        const open = openIn(end)
        if (asking === undefined || open.length === 0) break
        for (const refused of asking.continue(open, replied))
          output.error(`toolscope: ${oneLine(refused)} is still open: its tool does not accept that answer`)
        if (!(yield* Effect.raceAllFirst([asking.hasReply, Deferred.await(stopped), Effect.as(expiryOf(open), true)])))
          break
      }
      display.close()
      if (Deferred.isDoneUnsafe(stopped) && openIn(end).length > 0)
        output.error(
          "toolscope: the session was suspended, so nothing was stopped or undone. To end it, --deny its questions"
        )
      if (file !== undefined && "report" in end) yield* closeIn(journal, flags.journal!, end.report)
      const hadEnded = isContinued && past.runs.every(({ state }) => state === "ended")
      if (hadEnded && "report" in end && !flags.json) output.error(endedBefore(id, end.report))
      return resultOf(end, id, { flags, output, journal: file?.failure })
    })
    return yield* Effect.provide(send, Client.layer(flags.remote!, token))
  }).pipe(Effect.mapError((error) => (error instanceof Refusal ? error : refusalOf(error, running.flags.remote!))))

/** Waits until the first of these questions has expired, and a little longer, because the server has its own clock. */
const expiryOf = (open: ReadonlyArray<Question.Question>): Effect.Effect<void> =>
  Effect.suspend(() => {
    const first = open.reduce((first, { expiresAt = Infinity }) => Math.min(first, expiresAt), Infinity)
    return Effect.sleep(Math.max(0, first - Date.now()) + 500)
  })

type End = NonNullable<(typeof Api.Line.Type)["end"]>

/** The questions for which a session is suspended. */
const openIn = (end: End): ReadonlyArray<Question.Question> =>
  "report" in end && end.report.status === "suspended"
    ? end.report.questions.filter(({ state }) => state === "open")
    : []

const resultOf = (
  end: End,
  id: string,
  { flags, journal, output }: Pick<Running, "flags" | "output"> & { readonly journal: string | undefined }
): Result => {
  if ("error" in end) {
    const { _tag, message } = end.error
    return _tag === "Diverged" || _tag === "Refused"
      ? { _tag: "refused", faults: [fault(message, "Diverged")] }
      : { _tag: "internal", message }
  }
  const report = end.report
  const result = { _tag: "report", report, journal: journal ?? report.journalRefused } as const
  if (report.status !== "suspended") return { ...result, suspension: undefined }
  const questions = openIn(end)
  const suspension: Suspension = {
    questions,
    refused: questions.filter((question) => flags.answer.some((text) => text.startsWith(`${question.id}=`))),
    next: runLine(flags, id, undefined, "--answer", `${questions[0]?.id ?? "ID"}=ANSWER`),
    problems: []
  }
  for (const line of linesOf(suspension)) output.error(line)
  return { ...result, suspension }
}

const refusalOf = (error: { readonly _tag: string; readonly message: string }, url: string): Refusal => {
  if ("faults" in error) return new Refusal({ faults: error.faults as ReadonlyArray<Fault> })
  const tag: FaultTag = error._tag === "Unauthorized" ? "BadUsage" : "BadServer"
  return new Refusal({ faults: [fault(`the server ${url}: ${explain(error)}`, tag)] })
}

/** Replaces the server's advice to send a header, because this command already sends it. */
const explain = (error: { readonly _tag: string; readonly message: string }): string =>
  error._tag === "Unauthorized" ? "TOOLSCOPE_TOKEN is not one of its tokens" : describe(error)
