/**
 * Keeps a tool from running with an integer whose digits have changed.
 *
 * The AI SDK parses a call with `JSON.parse` before we see it, so a long integer is already rounded, and only a string keeps its digits. We notice such a
 * number when the tool's schema checks it, because the schema may turn it into something else. But we refuse the call only when it would run: the AI SDK
 * also checks stored messages with that schema, and they must stay valid.
 */
import { cannotHold, isLongText, jsonOf, mayBeRounded } from "@toolscope/adapter/internal/shared/portable"
import { ExactJson } from "@toolscope/promise"
import { asSchema, type FlexibleSchema, jsonSchema, type LanguageModelMiddleware, type Schema } from "ai"

/** Lets a model pass 10^18 to a tool that wants a number. */
const unquoted = (input: unknown): unknown =>
  ExactJson.map(input, (leaf) => (isLongText(leaf) ? (ExactJson.toNumber(BigInt(leaf)) ?? leaf) : leaf))

const leavesOf = (value: unknown): ReadonlyArray<unknown> => {
  const leaves: Array<unknown> = []
  ExactJson.map(value, (leaf) => {
    leaves.push(leaf)
    return leaf
  })
  return leaves
}

const placesOf = (value: unknown, isWanted: (leaf: unknown) => boolean): ReadonlyArray<string> => {
  const places: Array<string> = []
  ExactJson.map(value, (leaf, path) => {
    if (isWanted(leaf)) places.push(`/${path().join("/")}`)
    return leaf
  })
  return places
}

/** Finds the quoted integers that a schema such as `z.coerce.number()` has rounded. */
const roundedBy = (input: unknown, output: unknown): ReadonlyArray<string> => {
  let leaves: ReadonlySet<unknown> | undefined
  const isInOutput = (number: number) => (leaves ??= new Set(leavesOf(output))).has(number)
  return placesOf(
    input,
    (leaf) => isLongText(leaf) && ExactJson.toNumber(BigInt(leaf)) === undefined && isInOutput(Number(leaf))
  )
}

/** Without this hint, a model would go back and forth between a number and a string. */
const explained = (error: Error, input: unknown) => {
  const places = placesOf(input, (leaf) => isLongText(leaf) && ExactJson.toNumber(BigInt(leaf)) === undefined)
  if (places.length === 0) return { success: false as const, error }
  const hint = `If the tool wants a number at ${places.slice(0, 5).join(", ")}, which cannot hold this integer exactly, you cannot pass it`
  return { success: false as const, error: new Error(`${error.message}. ${hint}`, { cause: error }) }
}

/** The inputs of one tool. */
export class Digits {
  /** Why a call must not run, by the JSON of its checked input. An approval brings back a copy of that input. */
  private readonly refusals = new Map<string, string>()
  /** The rounded numbers, for an input that the application has refined after the check. */
  private readonly suspects = new Set<unknown>()

  /** Returns a schema that checks like the given one. It keeps the members of the original, such as `parse`. */
  watching(given: FlexibleSchema): FlexibleSchema {
    let read: Schema | undefined
    const schema = () => (read ??= asSchema(given))
    const check = async (value: unknown) => (await schema().validate?.(value)) ?? { success: true as const, value }
    const validate = async (input: unknown) => {
      const rounded = ExactJson.roundedIn(input)
      let result = await check(input)
      if (!result.success) {
        if (rounded.length > 0) {
          const error = new Error(`${mayBeRounded(rounded)}. ${result.error.message}`, { cause: result.error })
          return { success: false as const, error }
        }
        const other = unquoted(input)
        const again = other === input ? result : await check(other)
        if (!again.success) return explained(result.error, input)
        result = again
      }
      this.note(input, result.value, rounded)
      return result
    }
    const own = Object.getOwnPropertyDescriptors(jsonSchema(() => schema().jsonSchema, { validate }))
    return Object.create(typeof given === "object" ? given : Object.prototype, own) as FlexibleSchema
  }

  /** Says why a call with this checked input must not run. */
  refusalOf(input: unknown): string | undefined {
    if (this.refusals.size === 0) return undefined
    const known = this.refusals.get(keyOf(input))
    if (known !== undefined) return known
    const suspects = placesOf(input, (leaf) => this.suspects.has(leaf))
    return suspects.length === 0 ? undefined : mayBeRounded(suspects)
  }

  private note(input: unknown, output: unknown, rounded: ReadonlyArray<string>): void {
    const coerced = roundedBy(input, output)
    if (rounded.length + coerced.length > 0) {
      this.refusals.set(keyOf(output), rounded.length > 0 ? mayBeRounded(rounded) : cannotHold(coerced))
      for (const leaf of leavesOf(input)) if (ExactJson.roundedIn(leaf).length > 0) this.suspects.add(leaf)
    } else if (this.refusals.size > 0) {
      // the model has written the call again, with its digits in quotes
      this.refusals.delete(keyOf(output))
      for (const leaf of leavesOf(output)) this.suspects.delete(leaf)
    }
  }
}

const keyOf = (input: unknown): string => JSON.stringify(jsonOf(input))

const quoted = <Part extends { readonly type: string }>(part: Part): Part => {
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
    return { ...result, content: result.content.map(quoted) }
  },
  wrapStream: async ({ doStream }) => {
    const result = await doStream()
    const stream = result.stream.pipeThrough(
      new TransformStream({
        transform: (part: { readonly type: string }, controller) => {
          controller.enqueue(quoted(part))
        }
      })
    )
    return { ...result, stream }
  }
}
