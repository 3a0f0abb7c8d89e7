/**
 * Keeps a tool from running with an integer whose digits have changed.
 *
 * The AI SDK parses a call with `JSON.parse` before we see it, so a long integer is already rounded, and only a string keeps its digits. We notice such a
 * number when the tool's schema checks it, because the schema may turn it into something else. But we refuse the call only when it would run: the AI SDK
 * also checks stored messages with that schema, and they must stay valid.
 *
 * A *refusal* is the message that tells the model why its call did not run.
 */
import {
  unrepresentableIntegerMessage,
  isUnsafeIntegerText,
  jsonOf,
  roundedIntegerMessage
} from "@toolscope/adapter/internal/shared/portable"
import { ExactJson } from "@toolscope/promise/internal/shared/adapters"
import { asSchema, type FlexibleSchema, jsonSchema, type LanguageModelMiddleware, type Schema } from "ai"

/**
 * Turns each quoted long integer into a number, if a number can hold it exactly. So a model can pass 10^18 to a tool
 * that wants a number.
 */
const unquoteIntegers = (input: unknown): unknown =>
  ExactJson.map(input, (leaf) => (isUnsafeIntegerText(leaf) ? (ExactJson.toNumber(BigInt(leaf)) ?? leaf) : leaf))

/** True for a long integer in quotes that no number can hold exactly. */
const isTooLongForNumber = (leaf: unknown): boolean =>
  isUnsafeIntegerText(leaf) && ExactJson.toNumber(BigInt(leaf)) === undefined

const listLeaves = (value: unknown): ReadonlyArray<unknown> => {
  const leaves: Array<unknown> = []
  ExactJson.map(value, (leaf) => {
    leaves.push(leaf)
    return leaf
  })
  return leaves
}

const listPointers = (value: unknown, isWanted: (leaf: unknown) => boolean): ReadonlyArray<string> => {
  const pointers: Array<string> = []
  ExactJson.map(value, (leaf, path) => {
    if (isWanted(leaf)) pointers.push(`/${path().join("/")}`)
    return leaf
  })
  return pointers
}

/** Finds the quoted integers that a schema such as `z.coerce.number()` has rounded. */
const findRoundedBySchema = (input: unknown, output: unknown): ReadonlyArray<string> => {
  let leaves: ReadonlySet<unknown> | undefined
  const isInOutput = (number: number) => (leaves ??= new Set(listLeaves(output))).has(number)
  return listPointers(input, (leaf) => isTooLongForNumber(leaf) && isInOutput(Number(leaf)))
}

/**
 * Adds a hint to the error if no number can hold a quoted integer. Otherwise a model would go back and forth between a
 * number and a string.
 */
const failWithHint = (error: Error, input: unknown) => {
  const pointers = listPointers(input, isTooLongForNumber)
  if (pointers.length === 0) return { success: false as const, error }
  const hint = `If the tool wants a number at ${pointers.slice(0, 5).join(", ")}, which cannot hold this integer exactly, you cannot pass it`
  return { success: false as const, error: new Error(`${error.message}. ${hint}`, { cause: error }) }
}

/** Watches the inputs of one tool for integers that were rounded. */
export class IntegerCheck {
  /** Why a call must not run, by the JSON of its checked input. An approval brings back a copy of that input. */
  private readonly refusals = new Map<string, string>()
  /** The rounded numbers, for an input that the application has refined after the check. */
  private readonly roundedNumbers = new Set<unknown>()

  /** Returns a schema that checks like the given one. It keeps the members of the original, such as `parse`. */
  wrapSchema(original: FlexibleSchema): FlexibleSchema {
    let cachedSchema: Schema | undefined
    const getSchema = () => (cachedSchema ??= asSchema(original))
    const check = async (value: unknown) => (await getSchema().validate?.(value)) ?? { success: true as const, value }
    const validate = async (input: unknown) => {
      const roundedPointers = ExactJson.roundedIn(input)
      let result = await check(input)
      if (!result.success) {
        if (roundedPointers.length > 0) {
          const error = new Error(`${roundedIntegerMessage(roundedPointers)}. ${result.error.message}`, {
            cause: result.error
          })
          return { success: false as const, error }
        }
        const unquotedInput = unquoteIntegers(input)
        const unquotedResult = unquotedInput === input ? result : await check(unquotedInput)
        if (!unquotedResult.success) return failWithHint(result.error, input)
        result = unquotedResult
      }
      this.recordRounding(input, result.value, roundedPointers)
      return result
    }
    const descriptors = Object.getOwnPropertyDescriptors(jsonSchema(() => getSchema().jsonSchema, { validate }))
    return Object.create(typeof original === "object" ? original : Object.prototype, descriptors) as FlexibleSchema
  }

  /** Says why a call with this checked input must not run. */
  findRefusal(input: unknown): string | undefined {
    if (this.refusals.size === 0) return undefined
    const refusal = this.refusals.get(toInputKey(input))
    if (refusal !== undefined) return refusal
    const roundedPointers = listPointers(input, (leaf) => this.roundedNumbers.has(leaf))
    return roundedPointers.length === 0 ? undefined : roundedIntegerMessage(roundedPointers)
  }

  private recordRounding(input: unknown, output: unknown, roundedPointers: ReadonlyArray<string>): void {
    const coercedPointers = findRoundedBySchema(input, output)
    if (roundedPointers.length + coercedPointers.length > 0) {
      this.refusals.set(
        toInputKey(output),
        roundedPointers.length > 0
          ? roundedIntegerMessage(roundedPointers)
          : unrepresentableIntegerMessage(coercedPointers)
      )
      for (const leaf of listLeaves(input)) if (ExactJson.roundedIn(leaf).length > 0) this.roundedNumbers.add(leaf)
    } else if (this.refusals.size > 0) {
      // the model has written the call again, with its digits in quotes
      this.refusals.delete(toInputKey(output))
      for (const leaf of listLeaves(output)) this.roundedNumbers.delete(leaf)
    }
  }
}

const toInputKey = (input: unknown): string => JSON.stringify(jsonOf(input))

/** Puts quotes around each long integer in the input of a tool call. Returns other parts unchanged. */
const quoteIntegers = <Part extends { readonly type: string }>(part: Part): Part => {
  const { input, providerExecuted } = part as { readonly input?: unknown; readonly providerExecuted?: boolean }
  if (part.type !== "tool-call" || typeof input !== "string" || providerExecuted === true) return part
  try {
    const exact = ExactJson.parse(input)
    const json = ExactJson.map(exact, (leaf) => (typeof leaf === "bigint" ? String(leaf) : leaf))
    return json === exact ? part : { ...part, input: JSON.stringify(json) }
  } catch {
    // the AI SDK reports what is not JSON
    return part
  }
}

/**
 * A middleware for your model that puts quotes around each integer beyond `Number.MAX_SAFE_INTEGER` in a tool call, before the AI SDK rounds it. The
 * integer then reaches a tool whose schema accepts text, such as `z.string()` or `z.coerce.bigint()`, with all its digits.
 *
 * Without this middleware, Toolscope refuses such a call, and asks the model to write the integer as a string.
 *
 * That refusal includes round numbers such as 10^18, because its neighbours are rounded to it. As a string, such a
 * number reaches a `z.number()` as a number.
 *
 * @example
 * ```ts
 * import { exactIntegers, toolscope } from "@toolscope/ai-sdk"
 * import { generateText, tool, wrapLanguageModel } from "ai"
 * import { MockLanguageModelV4 } from "ai/test"
 * import * as z from "zod"
 *
 * const mock = new MockLanguageModelV4({
 *   doGenerate: async () => ({
 *     content: [{ type: "tool-call", toolCallId: "c", toolName: "find", input: `{"id":4100200300400500601}` }],
 *     finishReason: { unified: "tool-calls", raw: undefined },
 *     usage: { inputTokens: { total: 1 }, outputTokens: { total: 1 } } as never,
 *     warnings: []
 *   })
 * })
 * await using ts = await toolscope({ find: tool({ inputSchema: z.object({ id: z.string() }), execute: async ({ id }) => id }) })
 * const model = wrapLanguageModel({ model: mock, middleware: exactIntegers })
 * const { toolResults } = await generateText({ model, prompt: "Find the order", tools: ts.tools })
 * console.log(toolResults[0]?.output) // => 4100200300400500601
 * ```
 *
 * @category Connect the framework
 * @since 0.2.0
 */
export const exactIntegers: LanguageModelMiddleware = {
  wrapGenerate: async ({ doGenerate }) => {
    const result = await doGenerate()
    return { ...result, content: result.content.map(quoteIntegers) }
  },
  wrapStream: async ({ doStream }) => {
    const result = await doStream()
    const stream = result.stream.pipeThrough(
      new TransformStream({
        transform: (part: { readonly type: string }, controller) => {
          controller.enqueue(quoteIntegers(part))
        }
      })
    )
    return { ...result, stream }
  }
}
