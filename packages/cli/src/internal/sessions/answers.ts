/**
 * Reads answers from the command line (`ID=ANSWER`), and checks them against the questions of the session.
 */
import { type Log, Question, QuestionError } from "@toolscope/core"
import { findMalformedAnswer } from "@toolscope/core/internal/shared/answers"
import { read } from "@toolscope/node/internal/shared/questions"
import * as JsonSchema from "effect/JsonSchema"
import { isObject } from "effect/Predicate"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as SchemaIssue from "effect/SchemaIssue"
import * as SchemaRepresentation from "effect/SchemaRepresentation"
import * as Struct from "effect/Struct"
import { isDeepStrictEqual } from "node:util"
import { type Fault, fault } from "../refusal.ts"
import type { Step } from "../tools/sources.ts"

export interface Given {
  readonly answers: { readonly [id: string]: unknown }
  readonly deny: ReadonlyArray<string>
}

/** Skips a reply that was given before, so that the same command line can run again. `mail` holds the unread replies. */
export const readAnswers = (
  questions: ReadonlyArray<Question.Question>,
  flags: { readonly answer: ReadonlyArray<string>; readonly deny: ReadonlyArray<string> },
  mail: ReadonlyArray<Log.Mail> = []
): Step<Given> => {
  const faults: Array<Fault> = []
  const answers = new Map<string, unknown>()
  const seen = new Set<string>()
  /** Returns whether the question with this id still needs this reply. */
  const isNeeded = (id: string, reply: Reply): boolean => {
    if (seen.has(id)) faults.push(fault(`${id} has two replies: remove one`, "BadUsage"))
    seen.add(id)
    const question = questions.find((one) => one.id === id)
    if (question !== undefined && isRepeated(question, reply, mail)) return false
    const current = question && asOfNow(question, mail)
    if (current?.state === "open") return true
    const reason = refusalOf(current, id, questions)
    faults.push(fault(reason.message, reason._tag))
    return false
  }
  for (const text of flags.answer) {
    // an id may contain an equals sign
    const ids = questions.map(({ id }) => id).filter((id) => text.startsWith(`${id}=`))
    const at = text.indexOf("=")
    if (at === -1) {
      faults.push(fault(`--answer ${text}: write ID=ANSWER`, "BadUsage"))
      continue
    }
    const id = ids.sort((a, b) => b.length - a.length)[0] ?? text.slice(0, at)
    const question = questions.find((one) => one.id === id)
    const answer = question === undefined ? Result.succeed(null) : read(question, text.slice(id.length + 1))
    if (!isNeeded(id, { answer: Result.getOrUndefined(answer) })) continue
    const checked = Result.flatMap(answer, (value) => check(question!, value))
    if (Result.isSuccess(checked)) answers.set(id, checked.success)
    else faults.push(fault(`--answer ${id}: ${checked.failure}`, "MalformedAnswer"))
  }
  const deny = flags.deny.filter((id) => isNeeded(id, { denied: "" }))
  return { value: { answers: Object.fromEntries(answers), deny }, faults }
}

/**
 * Checks an answer before it is stored, because the tool would refuse a wrong one only in the next run. If Effect
 * cannot import the JSON Schema, we accept the answer and leave the check to the tool.
 */
const check = (question: Question.Question, answer: unknown): Result.Result<unknown, string> => {
  const malformed = findMalformedAnswer(question, answer)
  if (malformed !== undefined)
    return Result.fail(malformed.issues.map(({ message, pointer }) => `${pointer}: ${message}`).join("; "))
  // the edit has been checked, and its masked secrets may not fit the schema
  const isEdit = question.kind === "approval" && isObject(answer) && "params" in answer
  const [schema, checked] = [question.schema, isEdit ? Struct.omit(answer, ["params"]) : answer]
  const decoded = Result.try(() => {
    const document = JsonSchema.fromSchemaDraft2020_12(schema as JsonSchema.JsonSchema)
    const imported = SchemaRepresentation.fromJsonSchemaDocument(document, {
      // JSON Schema drops a pattern's flags, and a pattern from an MCP server may take forever to match
      patterns: "ignore",
      // without their patterns, several alternatives may match
      onEnter: ({ oneOf, ...rest }) => (oneOf === undefined ? rest : { anyOf: oneOf, ...rest })
    })
    return Schema.decodeUnknownResult(imported as Schema.Codec<unknown>)(checked, { errors: "all" })
  })
  if (Result.isFailure(decoded) || Result.isSuccess(decoded.success)) return Result.succeed(answer)
  const { issues } = SchemaIssue.makeFormatterStandardSchemaV1()(decoded.success.failure.issue)
  const lines = issues.map(({ message, path = [] }) =>
    path.length === 0 ? message : `${(path as ReadonlyArray<PropertyKey>).join(".")}: ${message}`
  )
  const hasLongInteger = /"-?\d{16,}"/.test(JSON.stringify(answer))
  return Result.fail(
    `${lines.join("; ")}${hasLongInteger ? " (a JavaScript number cannot hold an integer this long)" : ""}`
  )
}

type Reply = { readonly answer: unknown } | { readonly denied: string }

const unreadReply = ({ askedAt, id }: Question.Question, mail: ReadonlyArray<Log.Mail>) =>
  mail.find((one) => one.question === id && one.askedAt === askedAt)?.reply

/** The log shows a question as open until its job has read the reply, or has noticed the expiry. */
const asOfNow = (question: Question.Question, mail: ReadonlyArray<Log.Mail>): Question.Question => {
  if (question.state !== "open") return question
  const unread = unreadReply(question, mail)
  if (unread !== undefined)
    return { ...question, state: "answered", ...(unread.by === undefined ? {} : { by: unread.by }) }
  return (question.expiresAt ?? Infinity) <= Date.now() ? { ...question, state: "expired" } : question
}

const isRepeated = (question: Question.Question, reply: Reply, mail: ReadonlyArray<Log.Mail>): boolean => {
  const { answer, kind, state } = question
  const isNo = (one: Reply) =>
    "denied" in one || (kind === "approval" && [one.answer, Object(one.answer).approved].includes(false))
  const unread = unreadReply(question, mail)
  const before: Reply | undefined = state === "answered" ? { answer } : state === "denied" ? { denied: "" } : unread
  if (before === undefined) return false
  return isNo(before)
    ? isNo(reply)
    : "answer" in before && "answer" in reply && isDeepStrictEqual(before.answer, reply.answer)
}

const refusalOf = (
  question: Question.Question | undefined,
  id: string,
  questions: ReadonlyArray<Question.Question>
): QuestionError.Reason => {
  if (question === undefined) {
    const open = questions.flatMap(({ id, state }) => (state === "open" ? [id] : []))
    return new QuestionError.UnknownQuestion({ id, open })
  }
  const { by, reason, state } = question
  if (state === "answered" || state === "denied")
    return new QuestionError.AlreadyAnswered({ id, ...(by === undefined ? {} : { by }) })
  return new QuestionError.Withdrawn({ id, why: reason ?? `it is ${state}` })
}
