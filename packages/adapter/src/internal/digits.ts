/**
 * Keeps a tool from running with an integer whose digits have changed. Frameworks parse a call with `JSON.parse`, so a long integer is rounded when we
 * see it, and only a string, or the text of the call, has its digits.
 */
import { ExactJson } from "@toolscope/promise"
import { type Accepted, acceptedAt } from "./schema.ts"

/**
 * These functions tell more about the input of a call. They are called only if the input has a long integer, and may throw.
 *
 * @since 0.2.0
 */
export interface InputSources {
  /** The JSON Schema of the tool's input. */
  readonly schema: () => unknown
  /** The input as the model wrote it, if the framework has kept that text. */
  readonly text?: () => string | undefined
  /** Whether lost digits may come from `text`. Default `true`. Pass `false` if a person may have approved the rounded input. */
  readonly restores?: boolean
}

/**
 * The input with which a tool may run, and the reason if it must not run.
 *
 * @since 0.2.0
 */
export interface ExactInput<Input> {
  /** The given object itself, unless an integer has got another form. */
  readonly input: Input
  /** The message for the model, with the place of the integer. */
  readonly refusal?: string
}

/**
 * Gives each integer beyond `Number.MAX_SAFE_INTEGER` a form that keeps its digits and that the schema accepts: text, or a number such as 10^18.
 * Refuses the input if there is no such form, or if the digits are lost.
 *
 * @example
 * ```ts
 * import { exactInput } from "@toolscope/adapter"
 *
 * const text = `{ "id": 4100200300400500601 }`
 * const schema = () => ({ properties: { id: { type: "string" } } })
 * console.log(exactInput(JSON.parse(text), { schema, text: () => text }).input.id) // => 4100200300400500601
 * ```
 *
 * @category For adapters
 * @since 0.2.0
 */
export const exactInput = <Input>(given: Input, sources: InputSources): ExactInput<Input> => {
  const lost: Array<string> = []
  const tooLong: Array<string> = []
  let known: { readonly schema: unknown; readonly written: unknown } | undefined
  const input = ExactJson.map(given, (leaf, pathOf) => {
    if (!isLongText(leaf) && !isLongNumber(leaf)) return leaf
    known ??= { schema: quietly(sources.schema), written: quietly(() => ExactJson.parse(sources.text!()!)) }
    const path = pathOf()
    const place = `/${path.join("/")}`
    const written = typeof leaf === "string" ? BigInt(leaf) : path.reduce<any>((at, key) => at?.[key], known.written)
    // a number with an exponent is approximate
    if (written === leaf) return leaf
    // the application may have edited the input since the model wrote it
    const isWritten = typeof written === "bigint" && Number(written) === Number(leaf)
    const isChanged = isWritten && typeof leaf === "number" && ExactJson.toNumber(written) === undefined
    if (!isWritten || (isChanged && sources.restores === false)) {
      if (ExactJson.roundedIn(leaf).length > 0) lost.push(place)
      return leaf
    }
    const form = formOf(written, typeof leaf === "string", acceptedAt(known.schema, path))
    if (form === undefined) tooLong.push(place)
    return form ?? leaf
  }) as Input
  if (tooLong.length > 0) return { input: given, refusal: cannotHold(tooLong) }
  return lost.length > 0 ? { input: given, refusal: mayBeRounded(lost) } : { input }
}

const formOf = (integer: bigint, isQuoted: boolean, accepted: Accepted): string | number | undefined => {
  if (!accepted.number) return String(integer)
  if (!accepted.text) return ExactJson.toNumber(integer)
  return isQuoted ? String(integer) : (ExactJson.toJson(integer) as string | number)
}

export const isLongText = (leaf: unknown): leaf is string =>
  typeof leaf === "string" && /^-?[1-9]\d{15,308}$/.test(leaf) && !Number.isSafeInteger(Number(leaf))

const isLongNumber = (leaf: unknown): leaf is number => Number.isInteger(leaf) && !Number.isSafeInteger(leaf)

const quietly = (get: () => unknown): unknown => {
  try {
    return get()
  } catch {
    return undefined
  }
}

export const mayBeRounded = (places: ReadonlyArray<string>): string =>
  `the number at ${places.slice(0, 5).join(", ")} is too long for a JavaScript number, so its last digits may have changed. Write it as a string, and copy its digits from their source, not from this call`

export const cannotHold = (places: ReadonlyArray<string>): string =>
  `the tool wants a JavaScript number at ${places.slice(0, 5).join(", ")}, which cannot hold this integer exactly`
