/**
 * Gives each long integer, one beyond the safe range of a JavaScript number, the form that a schema accepts at its
 * position: a bigint, text, or a number with the same digits.
 *
 * A Standard Schema cannot be inspected, so we try the forms in order, and move on to the next form wherever the schema
 * refuses.
 */
import * as Result from "effect/Result"
import * as ExactJson from "./exactJson.ts"
import { type AnySchema, type Checked, type Codec, of as codecOf } from "./codec.ts"
import { toJsonPointer, isRecord } from "./json.ts"

type Decode = Codec["decode"]

/** The forms of a leaf, best first. Returns `undefined` if the leaf is not a long integer. */
type FormsOf = (leaf: unknown) => ReadonlyArray<unknown> | undefined

/** One long integer in a value. */
interface LongInteger {
  readonly pointer: string
  readonly integer: bigint
  readonly forms: ReadonlyArray<unknown>
  formIndex: number
  /** Why the schema refused the first form. */
  schemaMessage?: string
}

const isLong = (u: unknown): u is bigint => typeof u === "bigint" && !Number.isSafeInteger(Number(u))

const distinct = (...forms: ReadonlyArray<unknown>) => [...new Set(forms)].filter((form) => form !== undefined)

/**
 * The forms of a bigint. A number that only prints the same digits comes last, because `BigInt(number)` would change
 * them.
 */
const formsOfBigint: FormsOf = (leaf) =>
  isLong(leaf) ? distinct(leaf, ExactJson.toJson(leaf), String(leaf), ExactJson.toNumber(leaf)) : undefined

/** The forms of a stored leaf. A log and a mailbox hold a long integer as text. */
const formsOfStoredLeaf: FormsOf = (leaf) => {
  if (typeof leaf !== "string") return formsOfBigint(leaf)
  const integer = /^-?[1-9]\d{15,999}$/.test(leaf) ? BigInt(leaf) : undefined
  return isLong(integer) ? distinct(leaf, integer, ExactJson.toNumber(integer)) : undefined
}

/**
 * Limits the rounds of validation: some schemas report only their first issues, and each round checks the whole value
 * again.
 */
const maxRounds = 100

interface FitResult {
  readonly json: unknown
  readonly checked: Checked<unknown>
  /** The integers that the schema refuses at their own position, in every form. */
  readonly unfittable?: ReadonlyArray<LongInteger>
}

const findLongIntegers = (value: unknown, formsOf: FormsOf): ReadonlyArray<LongInteger> => {
  const occurrences: Array<LongInteger> = []
  ExactJson.map(value, (leaf, path) => {
    const forms = formsOf(leaf)
    if (forms !== undefined)
      occurrences.push({ pointer: toJsonPointer(path()), integer: BigInt(leaf as string), forms, formIndex: 0 })
    return leaf
  })
  return occurrences
}

/**
 * Tries the forms until the schema accepts the value. Returns `undefined` if there are no long integers. A value that
 * throws when it is read is left to the schema.
 */
const fitIntegers = (decode: Decode, value: unknown, formsOf: FormsOf): FitResult | undefined => {
  const occurrences = Result.getOrElse(
    Result.try(() => findLongIntegers(value, formsOf)),
    () => []
  )
  if (occurrences.length === 0) return undefined
  const currentFormOf = ({ forms, formIndex }: LongInteger) => forms[formIndex]
  for (let round = 1; ; round++) {
    let nextIndex = 0
    const json = ExactJson.map(value, (leaf) =>
      formsOf(leaf) === undefined ? leaf : currentFormOf(occurrences[nextIndex++]!)
    )
    const checked = decode(json)
    if (Result.isSuccess(checked)) {
      const rounded = findRoundedIntegers(checked.success, occurrences)
      return { json, checked: rounded.length === 0 ? checked : Result.fail(issuesOf(rounded)) }
    }
    const messagesByPointer = new Map(checked.failure.toReversed().map(({ message, pointer }) => [pointer, message]))
    const namedByIssue = occurrences.filter(({ pointer }) => messagesByPointer.has(pointer))
    for (const occurrence of namedByIssue) occurrence.schemaMessage ??= messagesByPointer.get(occurrence.pointer)!
    // A union reports its issue at its own pointer, above the integer. If no issue names an integer, suspect those
    // below an issue.
    const refused =
      namedByIssue.length > 0
        ? namedByIssue
        : occurrences.filter(({ pointer }) => isBelowAny(pointer, messagesByPointer))
    const withFormsLeft = refused.filter(({ forms, formIndex }) => formIndex + 1 < forms.length)
    if (withFormsLeft.length === 0 || round === maxRounds) {
      const namedPointers = new Set(namedByIssue.map(({ pointer }) => pointer))
      const others = checked.failure.filter(({ pointer }) => !namedPointers.has(pointer))
      const issues = [...issuesOf(refused.filter(isToBlame(namedByIssue))), ...others]
      return { json, checked: Result.fail(issues), unfittable: withFormsLeft.length === 0 ? namedByIssue : [] }
    }
    for (const occurrence of withFormsLeft) occurrence.formIndex++
  }
}

/** An issue above an integer may have another cause, so we blame the integer only if no number has its digits. */
const isToBlame = (namedByIssue: ReadonlyArray<LongInteger>) => (occurrence: LongInteger) =>
  namedByIssue.length > 0 || ExactJson.toNumber(occurrence.integer) === undefined

const isBelowAny = (pointer: string, others: ReadonlyMap<string, unknown>): boolean => {
  for (let ancestor = pointer; ancestor !== "";) {
    ancestor = ancestor.slice(0, ancestor.lastIndexOf("/"))
    if (others.has(ancestor)) return true
  }
  return false
}

/**
 * Finds the integers that decoding has rounded, as `z.coerce.number()` does. Searches instances too, such as those of
 * `Schema.Class`.
 */
const findRoundedIntegers = (decoded: unknown, occurrences: ReadonlyArray<LongInteger>): ReadonlyArray<LongInteger> => {
  const parts = new Set([decoded])
  for (const part of parts) {
    if (typeof part !== "object" || part === null || ArrayBuffer.isView(part)) continue
    for (const inner of part instanceof Map || part instanceof Set ? part : Object.values(part)) parts.add(inner)
  }
  const exact = new Set(occurrences.map(({ integer }) => ExactJson.toNumber(integer)))
  return occurrences.filter(({ integer }) => parts.has(Number(integer)) && !exact.has(Number(integer)))
}

/** Reports only the first 20, because a list of ids would repeat the same issue thousands of times. */
const issuesOf = (occurrences: ReadonlyArray<LongInteger>) => occurrences.slice(0, 20).map(issueOf)

const issueOf = ({ integer, pointer, schemaMessage }: LongInteger) => {
  const digits = String(integer)
  const shown = digits.length > 60 ? `${digits.slice(0, 57)}…` : digits
  const message =
    ExactJson.toNumber(integer) !== undefined && schemaMessage !== undefined
      ? schemaMessage
      : `a JavaScript number cannot hold ${shown} exactly, and the schema accepts neither a bigint nor text here${
          schemaMessage === undefined ? "" : ` (${schemaMessage})`
        }. For an approximate value, write an exponent, as in 1.5e20`
  return { pointer, message }
}

/** Above this many long integers, reporting an issue for each of them takes seconds. */
const manyIntegersThreshold = 10_000

const hasManyLongIntegers = (value: unknown): boolean => {
  let count = 0
  ExactJson.map(value, (leaf) => {
    if (isLong(leaf)) count++
    return leaf
  })
  return count > manyIntegersThreshold
}

/** Keeps the first items of each list, so every remaining integer has the same pointer. */
const truncateLists = (u: unknown): unknown => {
  if (Array.isArray(u)) return u.slice(0, 20).map(truncateLists)
  return isRecord(u) ? Object.fromEntries(Object.entries(u).map(([key, value]) => [key, truncateLists(value)])) : u
}

/** Looks for a reason to refuse among the first of many integers. */
const findUnfittableInSample = (decode: Decode, value: unknown): ReadonlyArray<LongInteger> =>
  Result.getOrUndefined(
    Result.try(() =>
      hasManyLongIntegers(value) ? fitIntegers(decode, truncateLists(value), formsOfBigint) : undefined
    )
  )?.unfittable ?? []

/** Returns parameters whose long integers have the forms that the schema accepts, or the issues. Other parameters pass unchecked. */
export const fitLongIntegers = (schema: AnySchema, params: unknown): Checked<unknown> => {
  const { decodeExactly } = codecOf(schema)
  const unfittable = findUnfittableInSample(decodeExactly, params)
  if (unfittable.length > 0) return Result.fail(issuesOf(unfittable))
  const fitted = fitIntegers(decodeExactly, params, formsOfBigint)
  return fitted === undefined ? Result.succeed(params) : Result.map(fitted.checked, () => fitted.json)
}

/** Decodes JSON in which a long integer is a bigint or, because it was stored, text. */
export const decodeStored = (decode: Decode, json: unknown): Checked<unknown> => {
  const decodedUnchanged = decode(json)
  return Result.isSuccess(decodedUnchanged)
    ? decodedUnchanged
    : (fitIntegers(decode, json, formsOfStoredLeaf)?.checked ?? decodedUnchanged)
}

/** Adapts a codec to a person's answers. These may have been stored in a log's mailbox, which holds long integers as text. */
export const withStoredIntegerDecoding = (codec: Codec): Codec => ({
  ...codec,
  decode: (json) => decodeStored(codec.decode, json)
})
