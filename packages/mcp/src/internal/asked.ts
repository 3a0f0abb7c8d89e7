/**
 * Questions of a server to a person (`elicitation`) become questions of the call. A refusal is an answer, too: the tool decides what follows.
 */
import { type ElicitResult, isInputRequiredResult } from "@modelcontextprotocol/client"
import { CallError, type Tool } from "@toolscope/core"
import * as Result from "effect/Result"
import { Lost } from "./connection.ts"
import { fromJsonSchema } from "./jsonSchema.ts"
import type { Ask } from "./live.ts"
import { cleaned, cleanedSchema } from "./text.ts"
import type { Resolved } from "./variables.ts"

const maxPrompt = 4_000
/** A tool that asks more often asks forever. */
const maxRounds = 20

export const askerOf =
  ({ name, secrets }: Resolved, context: Tool.PromiseContext): Ask =>
  async ({ message, requestedSchema }) => {
    const prompt = `${cleaned(secrets.redactAnswer(message), maxPrompt)} (asked by MCP server ${JSON.stringify(name)})`
    const shown = cleanedSchema(secrets.redactJson(requestedSchema), maxPrompt) as object
    const schema = fromJsonSchema(requestedSchema, "expected an answer", shown)
    try {
      const answer = await context.askResult({ prompt, schema, mayHaveActed: true })
      if (Result.isSuccess(answer))
        return { action: "accept", content: answer.success as NonNullable<ElicitResult["content"]> }
      return { action: answer.failure.expired ? "cancel" : "decline" }
    } catch (error) {
      // nobody can be asked here, or the call was stopped
      if (error instanceof CallError.CallError || context.signal.aborted) return { action: "cancel" }
      throw error
    }
  }

/** Answers the questions in a result and sends the call again, until there are no more. */
export const answerQuestions = async (
  result: unknown,
  ask: Ask,
  send: (more: object) => Promise<unknown>
): Promise<unknown> => {
  let last = result
  for (let round = 0; isInputRequiredResult(last); round++) {
    if (round === maxRounds) throw new Lost(`it still asks for input after ${maxRounds} rounds of questions`)
    const { inputRequests = {}, requestState } = last
    const answers = Object.entries(inputRequests).map(
      async ([id, { method, params }]): Promise<[string, ElicitResult]> => [
        id,
        method === "elicitation/create" && "requestedSchema" in params ? await ask(params) : { action: "cancel" }
      ]
    )
    const inputResponses = Object.fromEntries(await Promise.all(answers))
    last = await send({ inputResponses, ...(requestState === undefined ? {} : { requestState }) })
  }
  return last
}
