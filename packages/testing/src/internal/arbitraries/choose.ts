/**
 * The choices of which all scenarios consist. Shrinking prefers the first option, so the simplest one comes first.
 */
import * as Arbitrary from "effect/Arbitrary"
import * as Schema from "effect/Schema"

/** Cached, because compiling a schema costs more than generating from it. */
const intArbitraries = new Map<string, Arbitrary.Arbitrary<number>>()

/** A whole number, including both ends. */
export const intBetween = (minimum: number, maximum: number): Arbitrary.Arbitrary<number> => {
  const key = `${minimum} ${maximum}`
  let arbitrary = intArbitraries.get(key)
  if (arbitrary === undefined) {
    arbitrary = Arbitrary.schema(Schema.Int.check(Schema.isBetween({ minimum, maximum })))
    intArbitraries.set(key, arbitrary)
  }
  return arbitrary
}

const indexArbitraries = new Map<number, Arbitrary.Arbitrary<number>>()

/** A whole number from 0 to `size - 1`, with equal chances (Effect's own integers prefer both ends). Shrinks towards 0. */
export const uniformIndex = (size: number): Arbitrary.Arbitrary<number> => {
  let arbitrary = indexArbitraries.get(size)
  if (arbitrary === undefined) {
    const choices = Array.from({ length: size }, (_, i) => i)
    arbitrary = Arbitrary.schema(Schema.Literals(choices), { shrink: (i) => choices.slice(0, i) })
    indexArbitraries.set(size, arbitrary)
  }
  return arbitrary
}

/** One of 0, 10, 20 and so on up to `maximum`, with equal chances. */
export const tensUpTo = (maximum: number): Arbitrary.Arbitrary<number> =>
  Arbitrary.map(uniformIndex(maximum / 10 + 1), (n) => 10 * n)

/** Picks one of these arbitraries. List one several times to raise its chance. */
export const oneOf = <A>(first: Arbitrary.Arbitrary<A>, ...rest: ReadonlyArray<Arbitrary.Arbitrary<A>>) => {
  const choices = [first, ...rest]
  return Arbitrary.flatMap(uniformIndex(choices.length), (i) => choices[i]!)
}

/** Picks one of these values. */
export const oneOfValues = <const A extends ReadonlyArray<unknown>>(...choices: A): Arbitrary.Arbitrary<A[number]> => {
  return Arbitrary.map(uniformIndex(choices.length), (i) => choices[i])
}

/** Usually the first. Once in `cases` cases, the second. */
export const secondOnceIn = <A>(
  cases: number,
  usually: Arbitrary.Arbitrary<A>,
  rarely: Arbitrary.Arbitrary<A>
): Arbitrary.Arbitrary<A> => Arbitrary.flatMap(uniformIndex(cases), (i) => (i === cases - 1 ? rarely : usually))

type Generated<F> = { [K in keyof F]: F[K] extends Arbitrary.Arbitrary<infer A> ? A : never }
type UndefinedAsOptional<A> = { [K in keyof A as undefined extends A[K] ? never : K]: A[K] } & {
  [K in keyof A as undefined extends A[K] ? K : never]?: Exclude<A[K], undefined>
}

/** An object with these fields. Fields that are `undefined` are left out. */
export const objectOf = <const F extends { readonly [key: string]: Arbitrary.Arbitrary<any> }>(
  fields: F
): Arbitrary.Arbitrary<UndefinedAsOptional<Generated<F>>> =>
  Arbitrary.map(
    Arbitrary.all(fields as { readonly [key: string]: Arbitrary.Arbitrary<unknown> }),
    (values) => Object.fromEntries(Object.entries(values).filter(([, field]) => field !== undefined)) as never
  )

/** `undefined`, or once in `cases` cases a value. */
export const presentOnceIn = <A>(
  cases: number,
  arbitrary: Arbitrary.Arbitrary<A>
): Arbitrary.Arbitrary<A | undefined> => secondOnceIn<A | undefined>(cases, Arbitrary.Constant(undefined), arbitrary)
