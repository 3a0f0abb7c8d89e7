/**
 * Checks the options and the arguments of the `Chat` service before anything is stored.
 */
import { Log, PlanError, Question, QuestionError, Session, type Tool } from "@toolscope/core"
import { mustBe } from "@toolscope/core/internal/shared/mistakes"
import * as Effect from "effect/Effect"
import type * as Schema from "effect/Schema"
import { messageOf } from "../loop/messages.ts"
import type { SendOptions } from "../options/agent.ts"
import type { Options } from "../options/chat.ts"
import { badSetting, checkList, checkOptions, warnOfTools } from "../options/checks.ts"
import { isToolkit } from "../provider/ai.ts"
import type { Stored } from "./records.ts"

/** Leaves room for the ids that we derive, below the 255 characters of a cluster. */
const maxLength = 200

export const refuse = (session: string, why: string): Stored<never> =>
  Effect.fail(new Log.LogError({ reason: new Log.InvalidId({ session, why }) }))

export const checkId = (id: string): Stored<void> =>
  typeof id !== "string" || id === "" || id.length > maxLength || id.includes("#")
    ? refuse(id, `the id of a chat must be a string of 1 to ${maxLength} characters, without "#"`)
    : Effect.void

/** Returns the message as the mailbox stores it. A key of ours would make the agent skip the result of a background call. */
export const checkMessage = (id: string, message: Tool.ModelOutput, options: SendOptions): Stored<Schema.Json> => {
  const key: unknown = options.key ?? ""
  if (typeof key !== "string" || key.startsWith("toolscope/"))
    return refuse(id, 'the key of a message must be a string, and must not begin with "toolscope/"')
  const wrong = (cause: unknown) => {
    const found = Array.isArray(message) ? (cause as Error).message : `got ${typeof message}`
    return new TypeError(`Chat.send: the message must be a string, or a list of text and file parts: ${found}`, {
      cause
    })
  }
  return Effect.orDie(Effect.try({ try: () => messageOf(message, options), catch: wrong }))
}

/** The tool would drop a wrong answer later, and no event would say so. */
export const checkAnswer = (
  question: Question.Question | undefined,
  answer: Schema.Json
): Effect.Effect<void, QuestionError.QuestionError> => {
  const reason = question?.state === "open" ? Question.checkAnswer(question, answer, { bySchema: true }) : undefined
  return reason === undefined ? Effect.void : Effect.fail(new QuestionError.QuestionError({ reason }))
}

/** Fails the start of the service, so that no mistake waits for the first message. */
export const checkService = ({
  background = [],
  host,
  inbox: _inbox,
  serviceName: _name,
  ...agent
}: Options<any, any, any>): Effect.Effect<void, PlanError.PlanError> =>
  Effect.gen(function* () {
    yield* checkOptions(agent)
    if (!Effect.isEffect(agent.tools) && !isToolkit(agent.tools)) yield* checkList("tools", agent.tools)
    warnOfTools(yield* checkList("background", background))
    // the service opens a whole agent if it knows the tools
    if (!Array.isArray(agent.tools)) yield* Effect.scoped(Session.make(agent.session))
    if (Effect.isEffect(host)) return
    const fault = badSetting("host", mustBe("host", "an Effect, such as Chat.local(log)", host))
    return yield* new PlanError.PlanError({ faults: [fault] })
  })
