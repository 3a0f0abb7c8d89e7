/**
 * Keeps a tool from running with an integer whose digits have changed. Frameworks parse a call with `JSON.parse`, so a long integer is rounded when we
 * see it, and only a string, or the text of the call, has its digits.
 *
 * A *pointer* is the position of a value in the input, such as `/order/id`. A *leaf* is a value that contains no
 * others.
 */
import { ExactJson } from "@toolscope/promise/internal/shared/adapters"
import { roundedIntegerMessage } from "@toolscope/promise/internal/shared/clients"
import { type AcceptedForms, acceptedFormsAt } from "./schema.ts"

/**
 * These functions tell more about the input of a call. They are called only if the input has a long integer, and may throw.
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
 */
export const exactInput = <Input>(given: Input, sources: InputSources): ExactInput<Input> => {
  const roundedPointers: Array<string> = []
  const unrepresentablePointers: Array<string> = []
  // Read the schema and the model's text only when the first long integer appears.
  let loadedSources: { readonly schema: unknown; readonly written: unknown } | undefined
  const input = ExactJson.map(given, (leaf, pathOf) => {
    if (!isUnsafeIntegerText(leaf) && !isUnsafeInteger(leaf)) return leaf
    loadedSources ??= {
      schema: tryOrUndefined(sources.schema),
      written: tryOrUndefined(() => ExactJson.parse(sources.text!()!))
    }
    const path = pathOf()
    const pointer = `/${path.join("/")}`
    // The value as the model wrote it. `ExactJson.parse` gives a bigint for a long integer.
    const written =
      typeof leaf === "string" ? BigInt(leaf) : path.reduce<any>((parent, key) => parent?.[key], loadedSources.written)
    // The model wrote no plain integer, but for example an exponent. Such a number is approximate anyway.
    if (written === leaf) return leaf
    // Use the written digits only if they match the input, which the application may have edited since.
    const matchesWrittenDigits = typeof written === "bigint" && Number(written) === Number(leaf)
    const wasRounded = matchesWrittenDigits && typeof leaf === "number" && ExactJson.toNumber(written) === undefined
    const mayNotRestore = wasRounded && sources.restores === false
    if (!matchesWrittenDigits || mayNotRestore) {
      if (ExactJson.roundedIn(leaf).length > 0) roundedPointers.push(pointer)
      return leaf
    }
    const exactForm = chooseExactForm(written, typeof leaf === "string", acceptedFormsAt(loadedSources.schema, path))
    if (exactForm === undefined) unrepresentablePointers.push(pointer)
    return exactForm ?? leaf
  }) as Input
  if (unrepresentablePointers.length > 0)
    return { input: given, refusal: unrepresentableIntegerMessage(unrepresentablePointers) }
  return roundedPointers.length > 0 ? { input: given, refusal: roundedIntegerMessage(roundedPointers) } : { input }
}

/** The integer as a string or a number that keeps its digits, or `undefined` if the schema accepts no such form. */
const chooseExactForm = (integer: bigint, isQuoted: boolean, accepted: AcceptedForms): string | number | undefined => {
  if (!accepted.number) return String(integer)
  if (!accepted.text) return ExactJson.toNumber(integer)
  return isQuoted ? String(integer) : (ExactJson.toJson(integer) as string | number)
}

export const isUnsafeIntegerText = (leaf: unknown): leaf is string =>
  typeof leaf === "string" && /^-?[1-9]\d{15,308}$/.test(leaf) && !Number.isSafeInteger(Number(leaf))

const isUnsafeInteger = (leaf: unknown): leaf is number => Number.isInteger(leaf) && !Number.isSafeInteger(leaf)

const tryOrUndefined = (get: () => unknown): unknown => {
  try {
    return get()
  } catch {
    return undefined
  }
}

export const unrepresentableIntegerMessage = (pointers: ReadonlyArray<string>): string =>
  `the tool wants a JavaScript number at ${pointers.slice(0, 5).join(", ")}, which cannot hold this integer exactly`
