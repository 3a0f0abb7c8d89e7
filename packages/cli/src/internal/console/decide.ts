/**
 * Stores the decision of a person. The log accepts one per entry, and whoever comes second is told the first.
 */
import { Inbox, Question, Session } from "@toolscope/core"
import { findMalformedAnswer } from "@toolscope/core/internal/shared/answers"
import { decisionOf } from "@toolscope/trace/internal/shared/story"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { describeIssues } from "../sessions/rejections.ts"
import { filled, formOf, inputsAtFault, resultFormOf } from "./form.ts"
import { release } from "./identityView.ts"
import { retryJob, stopJob } from "./jobView.ts"
import { orProblem, Problem, type Visit } from "./parts.ts"
import { stopCall } from "./stopCall.ts"

const Decision = Schema.Struct({
  entry: Schema.String,
  action: Schema.Literals(["answer", "deny", "happened", "notHappened", "kept", "retry"]),
  form: Schema.Record(Schema.String, Schema.String)
})
type Decision = typeof Decision.Type
const Stop = Schema.Struct({
  entry: Schema.String,
  action: Schema.Literal("stopCall"),
  form: Schema.Struct({ session: Schema.String })
})
const Release = Schema.Struct({
  entry: Schema.String,
  action: Schema.Literal("release"),
  form: Schema.Struct({ note: Schema.String })
})
const OnJob = Schema.Struct({ entry: Schema.String, action: Schema.Literals(["stopJob", "retryJob"]) })
const readDecision = Schema.decodeUnknownEffect(Schema.fromJsonString(Schema.Union([Decision, Stop, Release, OnJob])))

const wrong = (message: string, ...fields: ReadonlyArray<string>): Problem =>
  new Problem({ status: 400, message, fields })

const answerOf = (question: Question.Question, form: Decision["form"]): Effect.Effect<Schema.Json, Problem> => {
  const { kind, params } = question
  const read = filled(formOf(question), params, form)
  if (Result.isFailure(read)) return read.failure
  const value = read.success
  const answer = kind === "question" ? (value ?? {}) : value === params || { approved: true, params: value ?? null }
  const issues = findMalformedAnswer(question, answer, { bySchema: true })?.issues ?? []
  return issues.length === 0
    ? Effect.succeed(answer)
    : wrong(describeIssues(question, issues), ...inputsAtFault(question, issues))
}

const resultOf = Effect.fnUntraced(function* (stories: Visit["stories"], entry: Inbox.Entry, form: Decision["form"]) {
  const write = (yield* stories.find(entry.session))?.job?.awaitedWrites.find((one) => one.entry === entry.id)
  if (write?.needsResult !== true) return undefined
  const fields = resultFormOf(write)
  // a hasty click must not continue the job with an empty receipt
  const isBlank = fields.every((_, i) => (form[`f${i}`] ?? "").trim() === "")
  if (isBlank && fields.some(({ isRequired }) => isRequired))
    return yield* wrong("The job needs the result of this call. Fill it in.", "f0")
  return Object(yield* Effect.fromResult(filled(fields, undefined, form))).result as Schema.Json | undefined
})

const store = Effect.fnUntraced(function* ({ by, stories }: Visit, entry: Inbox.Entry, { action, form }: Decision) {
  const { log } = stories
  const { id, question, session } = entry
  const note = form["note"]?.trim() ?? ""
  if (action === "retry") yield* Inbox.retry(log, id, { by, session })
  else if (action !== "answer" && action !== "deny") {
    const result = action === "happened" ? yield* resultOf(stories, entry, form) : undefined
    yield* Inbox.close(log, id, action, { by, session, note: note === "" ? undefined : note, result })
  } else if (question === undefined)
    yield* wrong("This inbox entry is not a question: close it, or have it tried again.")
  else if (action === "deny") yield* Session.deny(log, session, question.id, { by, reason: note })
  else yield* Session.answer(log, session, question.id, yield* answerOf(question, form), { by })
})

const confirmationOf = (action: Decision["action"]): string => {
  if (action === "answer") return "Sent to its job, which has the last word."
  return action === "retry" ? "The runtime will try again." : "Your decision is stored."
}

/** Returns the sentence that confirms the decision. */
export const decide = (visit: Visit, body: string): Effect.Effect<string, Problem> =>
  Effect.gen(function* () {
    const decision = yield* Effect.mapError(readDecision(body), ({ message }) => wrong(message))
    if (decision.action === "stopCall") return yield* stopCall(visit, decision.form.session, decision.entry)
    if (decision.action === "release") return yield* release(visit, decision.entry, decision.form.note)
    if (!("form" in decision)) return yield* (decision.action === "stopJob" ? stopJob : retryJob)(visit, decision.entry)
    const { log } = visit.stories
    const { id, session } = yield* Inbox.get(log, decision.entry)
    // the index may be a moment behind the session
    const open = Effect.filterOrFail(
      Inbox.get(log, id, { session }),
      ({ closed }) => closed === undefined,
      (first) => new Problem({ status: 409, message: `Too late, so nothing was changed. ${decisionOf(first)}.` })
    )
    yield* Effect.tapError(store(visit, yield* open, decision), () => open)
    return confirmationOf(decision.action)
  }).pipe(orProblem)
