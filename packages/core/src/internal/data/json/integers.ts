/**
 * Gives each long integer the form that a schema accepts at its place: a bigint, text, or a number with the same digits.
 *
 * A Standard Schema cannot be inspected, so we try the forms in order, and move on at the places that the schema refuses.
 */
import * as Result from "effect/Result"
import * as ExactJson from "../../../ExactJson.ts"
import { type AnySchema, type Checked, type Codec, of as codecOf } from "./codec.ts"
import { fromPath, isRecord } from "./json.ts"

type Decode = Codec["decode"]

/** The forms of a leaf, best first. Returns `undefined` if the leaf is not a long integer. */
type FormsOf = (leaf: unknown) => ReadonlyArray<unknown> | undefined

interface Place {
  readonly pointer: string
  readonly integer: bigint
  readonly forms: ReadonlyArray<unknown>
  tried: number
  /** Why the schema refused the first form. */
  refusal?: string
}

const isLong = (u: unknown): u is bigint => typeof u === "bigint" && !Number.isSafeInteger(Number(u))

const distinct = (...forms: ReadonlyArray<unknown>) => [...new Set(forms)].filter((form) => form !== undefined)

/** A number that only prints the same digits comes last, because `BigInt(number)` would change them. */
const ofBigint: FormsOf = (leaf) =>
  isLong(leaf) ? distinct(leaf, ExactJson.toJson(leaf), String(leaf), ExactJson.toNumber(leaf)) : undefined

/** A log and a mailbox hold a long integer as text. */
const ofStored: FormsOf = (leaf) => {
  if (typeof leaf !== "string") return ofBigint(leaf)
  const integer = /^-?[1-9]\d{15,999}$/.test(leaf) ? BigInt(leaf) : undefined
  return isLong(integer) ? distinct(leaf, integer, ExactJson.toNumber(integer)) : undefined
}

/** Some schemas report only their first issues, and each round checks the whole value again. */
const maxRounds = 100

interface Fitted {
  readonly json: unknown
  readonly checked: Checked<unknown>
  /** The integers that the schema refuses at their own place, in every form. */
  readonly hopeless?: ReadonlyArray<Place>
}

const placesIn = (given: unknown, formsOf: FormsOf): ReadonlyArray<Place> => {
  const places: Array<Place> = []
  ExactJson.map(given, (leaf, path) => {
    const forms = formsOf(leaf)
    if (forms !== undefined)
      places.push({ pointer: fromPath(path()), integer: BigInt(leaf as string), forms, tried: 0 })
    return leaf
  })
  return places
}

/** Returns `undefined` if there are no long integers. A value that throws when it is read is left to the schema. */
const fit = (decode: Decode, given: unknown, formsOf: FormsOf): Fitted | undefined => {
  const places = Result.getOrElse(
    Result.try(() => placesIn(given, formsOf)),
    () => []
  )
  if (places.length === 0) return undefined
  const formAt = ({ forms, tried }: Place) => forms[tried]
  for (let round = 1; ; round++) {
    let next = 0
    const json = ExactJson.map(given, (leaf) => (formsOf(leaf) === undefined ? leaf : formAt(places[next++]!)))
    const checked = decode(json)
    if (Result.isSuccess(checked)) {
      const rounded = roundedBy(checked.success, places)
      return { json, checked: rounded.length === 0 ? checked : Result.fail(issuesOf(rounded)) }
    }
    const refusals = new Map(checked.failure.toReversed().map(({ message, pointer }) => [pointer, message]))
    const named = places.filter(({ pointer }) => refusals.has(pointer))
    for (const place of named) place.refusal ??= refusals.get(place.pointer)!
    // a union reports its issue at its own place, above the integer
    const refused = named.length > 0 ? named : places.filter(({ pointer }) => isBelow(pointer, refusals))
    const open = refused.filter(({ forms, tried }) => tried + 1 < forms.length)
    if (open.length === 0 || round === maxRounds) {
      const own = new Set(named.map(({ pointer }) => pointer))
      const others = checked.failure.filter(({ pointer }) => !own.has(pointer))
      const issues = [...issuesOf(refused.filter(isToBlame(named))), ...others]
      return { json, checked: Result.fail(issues), hopeless: open.length === 0 ? named : [] }
    }
    for (const place of open) place.tried++
  }
}

/** An issue above an integer may have another cause, so we blame the integer only if no number has its digits. */
const isToBlame = (named: ReadonlyArray<Place>) => (place: Place) =>
  named.length > 0 || ExactJson.toNumber(place.integer) === undefined

const isBelow = (pointer: string, others: ReadonlyMap<string, unknown>): boolean => {
  for (let above = pointer; above !== "";) {
    above = above.slice(0, above.lastIndexOf("/"))
    if (others.has(above)) return true
  }
  return false
}

/** A schema such as `z.coerce.number()` accepts an integer and then rounds it. `Schema.Class` hides it in an instance. */
const roundedBy = (decoded: unknown, places: ReadonlyArray<Place>): ReadonlyArray<Place> => {
  const parts = new Set([decoded])
  for (const part of parts) {
    if (typeof part !== "object" || part === null || ArrayBuffer.isView(part)) continue
    for (const inner of part instanceof Map || part instanceof Set ? part : Object.values(part)) parts.add(inner)
  }
  const exact = new Set(places.map(({ integer }) => ExactJson.toNumber(integer)))
  return places.filter(({ integer }) => parts.has(Number(integer)) && !exact.has(Number(integer)))
}

/** A list of ids would repeat the same issue thousands of times. */
const issuesOf = (places: ReadonlyArray<Place>) => places.slice(0, 20).map(issueOf)

const issueOf = ({ integer, pointer, refusal }: Place) => {
  const digits = String(integer)
  const shown = digits.length > 60 ? `${digits.slice(0, 57)}…` : digits
  const message =
    ExactJson.toNumber(integer) !== undefined && refusal !== undefined
      ? refusal
      : `a JavaScript number cannot hold ${shown} exactly, and the schema accepts neither a bigint nor text here${
          refusal === undefined ? "" : ` (${refusal})`
        }. For an approximate value, write an exponent, as in 1.5e20`
  return { pointer, message }
}

/** Above this many long integers, a refusal for each of them takes seconds. */
const many = 10_000

const hasMany = (given: unknown): boolean => {
  let count = 0
  ExactJson.map(given, (leaf) => {
    if (isLong(leaf)) count++
    return leaf
  })
  return count > many
}

/** Keeps the first items of each list, so every remaining place has the same pointer. */
const headsOf = (u: unknown): unknown => {
  if (Array.isArray(u)) return u.slice(0, 20).map(headsOf)
  return isRecord(u) ? Object.fromEntries(Object.entries(u).map(([key, value]) => [key, headsOf(value)])) : u
}

/** Looks for a reason to refuse among the first of many integers. */
const hopelessIn = (decode: Decode, given: unknown): ReadonlyArray<Place> =>
  Result.getOrUndefined(Result.try(() => (hasMany(given) ? fit(decode, headsOf(given), ofBigint) : undefined)))
    ?.hopeless ?? []

/** Returns parameters whose long integers have the forms that the schema accepts, or the issues. Other parameters pass unchecked. */
export const fitParams = (schema: AnySchema, params: unknown): Checked<unknown> => {
  const { decodeExactly } = codecOf(schema)
  const hopeless = hopelessIn(decodeExactly, params)
  if (hopeless.length > 0) return Result.fail(issuesOf(hopeless))
  const fitted = fit(decodeExactly, params, ofBigint)
  return fitted === undefined ? Result.succeed(params) : Result.map(fitted.checked, () => fitted.json)
}

/** Decodes JSON in which a long integer is a bigint or, because it was stored, text. */
export const decodeStored = (decode: Decode, json: unknown): Checked<unknown> => {
  const asItIs = decode(json)
  return Result.isSuccess(asItIs) ? asItIs : (fit(decode, json, ofStored)?.checked ?? asItIs)
}

/** The codec of answers, which may have come through a mailbox. */
export const forAnswers = (codec: Codec): Codec => ({ ...codec, decode: (json) => decodeStored(codec.decode, json) })
