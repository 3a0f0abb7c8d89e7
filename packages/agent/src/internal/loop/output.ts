/**
 * The value with which an agent ends. The model writes it as its answer, in JSON, so the log needs nothing but that text: a replay reads the value from
 * it again, and sends back the same answers.
 */
import { ExactJson, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as End from "../../End.ts"
import * as Ai from "../provider/ai.ts"
import { faultOf } from "../provider/readCalls.ts"
import type { AgentTools } from "../tools/agentTools.ts"
import { isTooDeep } from "../turn/readTurn.ts"
import { budgetNote } from "./closingCall.ts"
import { commonOf, type Run, type State } from "./runState.ts"

type Output = Schema.Codec<unknown, unknown>

const instructionsOf = memoize((output: Output): string => {
  const schema = JSON.stringify(Tool.parametersJsonSchema({ parameters: output } as unknown as Tool.Any))
  return `Your final answer, the one without calls, must be only JSON that matches this JSON Schema: ${schema}`
})

/** The tools of a request, with the instructions for the answer. */
export const offerOf = ({ isBudgetClosing, options: { output }, tools }: Run, isClosing: boolean): AgentTools => {
  const isSpent = isBudgetClosing?.() === true
  const instructions = [...(output ? [instructionsOf(output)] : []), ...(isSpent ? [budgetNote] : [])]
  return {
    ...tools,
    ...(instructions.length > 0 && { instructions: instructions.join("\n\n") }),
    isClosing: isClosing || isSpent
  }
}

/** Models like to put JSON into a block of Markdown, with words around it. */
const jsonIn = (text: string): string => {
  const [first, second] = text.matchAll(/^ *```(?:json)? *\r?\n([^]*?)^ *``` *$/gim)
  return first !== undefined && second === undefined ? first[1]! : text
}

/** The JSON of an answer that fits its schema. */
export const jsonOfAnswer = (text: string): Schema.Json =>
  ExactJson.toJson(ExactJson.parse(jsonIn(text))) as Schema.Json

/** Fails with the reason why the text does not fit. */
const read = (output: Output, text: string): Effect.Effect<Result.Result<unknown, string>> => {
  const fault = faultOf(jsonIn(text))
  if (fault !== undefined) return Effect.succeed(Result.fail(`it is not JSON: ${fault}`))
  const json = ExactJson.parse(jsonIn(text))
  if (isTooDeep(json)) return Effect.succeed(Result.fail("it nests too deeply"))
  // long integers become text, which a schema for numbers refuses instead of rounding them
  return Schema.decodeUnknownEffect(Schema.toCodecJson(output))(ExactJson.toJson(json), { errors: "all" }).pipe(
    Effect.mapError(({ message }) => message.slice(0, 2_000)),
    Effect.result
  )
}

export const addNote = (state: State, text: string): void => {
  state.history = Ai.withMessages(state.history, [
    Ai.Prompt.textPart({ text, options: { toolscope: { isNote: true } } })
  ])
}

/** A note has the role of a user, but must not release a repeat that waits for a person. */
export const isFromPerson = (message: Ai.Prompt.Message | undefined): boolean =>
  message?.role === "user" &&
  !message.content.some(({ options }) => Predicate.hasProperty(options["toolscope"], "isNote"))

/** Ends the run with this answer, or tells the model why it does not fit. */
export const answerWith = (run: Run, state: State, text: string): Effect.Effect<End.Answered | undefined> => {
  const { output } = run.options
  if (output === undefined) return Effect.succeed(new End.Answered({ ...commonOf(run, state), text }))
  return Effect.map(read(output, text), (value) => {
    if (Result.isSuccess(value)) return new End.Answered({ ...commonOf(run, state), text, value: value.success })
    addNote(state, `[Your answer does not fit the JSON Schema: ${value.failure}\nAnswer again, with only the JSON.]`)
    return undefined
  })
}

/** A chat stores its ends without their values. The schema may have changed since. */
export const withValue = ({ options: { output } }: Run, end: End.End): Effect.Effect<End.End> => {
  if (output === undefined || end._tag !== "Answered" || "value" in end) return Effect.succeed(end)
  const { _tag, ...fields } = end
  return Effect.map(read(output, end.text), (value) =>
    Result.isSuccess(value)
      ? new End.Answered({ ...fields, value: value.success })
      : new End.CutOff({ ...fields, reason: "output-changed" })
  )
}
