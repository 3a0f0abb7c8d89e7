/**
 * Questions of a server to a person (`elicitation`) become questions of the call. A refusal is an answer, too: the tool decides what follows.
 */
import { type ElicitRequestFormParams, type ElicitResult, isInputRequiredResult } from "@modelcontextprotocol/client"
import { CallError, Question, type Tool } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { fromJsonSchema } from "../catalog/jsonSchema.ts"
import { asking } from "../catalog/origins.ts"
import type { Resolved } from "../config/variables.ts"
import { cleaned, cleanedSchema } from "../text.ts"
import { Lost } from "../transport/connection.ts"
import { marked } from "../transport/wire.ts"
import type { Ask } from "./serverClient.ts"
import { unsupportedMethod } from "../unsupported.ts"
import type { RootList } from "./roots.ts"

const maxPrompt = 4_000
/** A tool that asks more often asks forever. */
const maxRounds = 20

/** The gateway's reasons for denying a question that nobody has declined. Details may follow them. */
export const noReply = {
  cannotAsk: "the host cannot ask its user",
  failed: "the host failed to ask its user",
  closed: "the user closed the question"
}

const isDeclined = ({ expired, why = "" }: CallError.Denied): boolean =>
  !expired && !Object.values(noReply).some((reason) => why.startsWith(reason))

/** A server's form as a person may see it: without secrets and control characters, and with the name of the server. */
export const shownForm = (
  { name, secrets }: Resolved,
  { message, requestedSchema }: ElicitRequestFormParams
): ElicitRequestFormParams => ({
  message: `${cleaned(secrets.redactAnswer(message), maxPrompt)} (asked by MCP server ${JSON.stringify(name)})`,
  requestedSchema: cleanedSchema(secrets.redactJson(requestedSchema), maxPrompt) as typeof requestedSchema
})

/** A question closes when the server withdraws it, or when `ended` aborts because the call is over. */
export const askerOf =
  (resolved: Resolved, { call, runId, services }: Tool.PromiseContext, ended: AbortSignal): Ask =>
  async (form, withdrawn, key) => {
    const { message: prompt, requestedSchema: shown } = shownForm(resolved, form)
    const schema = fromJsonSchema(form.requestedSchema, "expected an answer", shown)
    if (key !== undefined) asking(runId, { call, prompt, key: resolved.secrets.redactAnswer(key) })
    const signal = withdrawn === undefined ? ended : AbortSignal.any([ended, withdrawn])
    const asked = Question.askResult({ prompt, schema, mayHaveActed: true })
    const exit = await Effect.runPromiseExitWith(services)(asked, { signal })
    if (exit._tag === "Success") {
      const answer = exit.value
      if (Result.isSuccess(answer))
        return { action: "accept", content: marked(answer.success) as NonNullable<ElicitResult["content"]> }
      return { action: isDeclined(answer.failure) ? "decline" : "cancel" }
    }
    const error = Cause.squash(exit.cause)
    // the question was closed, the call was stopped, or nobody can be asked here
    if (Cause.hasInterruptsOnly(exit.cause) || error instanceof CallError.CallError) return { action: "cancel" }
    throw error
  }

/** Answers the questions in a result and sends the request again, until there are no more. */
export const answerQuestions = async (
  result: unknown,
  ask: Ask,
  send: (more: object) => Promise<unknown>,
  listRoots?: () => Promise<RootList>
): Promise<unknown> => {
  let last = result
  for (let round = 0; isInputRequiredResult(last); round++) {
    if (round === maxRounds) throw new Lost(`it still asks for input after ${maxRounds} rounds of questions`)
    const { inputRequests = {}, requestState } = last
    // before we trouble a person with the other questions
    const refusal = Object.values(inputRequests)
      .filter(({ method }) => method !== "roots/list" || listRoots === undefined)
      .map(({ method }) => unsupportedMethod(method))
      .find((why) => why !== undefined)
    if (refusal !== undefined) throw new Lost(refusal)
    const answers = Object.entries(inputRequests).map(async ([id, { method, params }]): Promise<[string, object]> => {
      if (method === "roots/list") return [id, await listRoots!()]
      const isForm = method === "elicitation/create" && "requestedSchema" in params
      return [id, isForm ? await ask(params, undefined, id) : { action: "cancel" }]
    })
    const inputResponses = Object.fromEntries(await Promise.all(answers))
    last = await send({ inputResponses, ...(requestState === undefined ? {} : { requestState }) })
  }
  return last
}
