/**
 * Compares the type that `execute` returns with the type that `result` accepts.
 *
 * The schema exists to check values that the compiler knows little about. So `unknown`, a wider type and an object
 * with undeclared fields all compile. Only a type that cannot pass the check is an error.
 *
 * `Depth` counts the levels of nesting by its length. `Answer` is the return type of `execute`, and `S` the `result`
 * schema.
 */
import type { InputOf } from "./schema.ts"

/** Includes `true` if some value may have both types. Looks four levels deep. */
type Overlap<A, B, Depth extends ReadonlyArray<0> = []> = unknown extends A
  ? true
  : unknown extends B
    ? true
    : [A] extends [B]
      ? true
      : Depth["length"] extends 4
        ? true
        : OverlapOfMembers<A, B, [...Depth, 0]>

type OverlapOfMembers<A, B, Depth extends ReadonlyArray<0>> = A extends unknown
  ? B extends unknown
    ? A extends B
      ? true
      : B extends A
        ? true
        : [A, B] extends [Primitive, Primitive]
          ? [A & B] extends [never]
            ? false
            : true
          : [A, B] extends [ReadonlyArray<infer X>, ReadonlyArray<infer Y>]
            ? Overlap<X, Y, Depth>
            : A extends Primitive
              ? false
              : B extends Primitive
                ? false
                : [Clashes<A, B, Depth>] extends [never]
                  ? true
                  : false
    : never
  : never

type Primitive = string | number | bigint | boolean | symbol | null | undefined | void

/** An index signature promises no field. */
type FieldOf<A, K extends keyof A> = string extends keyof A ? A[K] | undefined : A[K]

/** The fields that both objects declare, with types that exclude each other. */
type Clashes<A, B, Depth extends ReadonlyArray<0>> = {
  [K in keyof A & keyof B]-?: true extends Overlap<FieldOf<A, K>, B[K], Depth> ? never : K
}[keyof A & keyof B]

/** The input types of Zod 3 omit what its schemas coerce. */
type Accepted<S> = S extends { readonly _parse: unknown } ? unknown : InputOf<S>

/**
 * `any` for a mismatch, otherwise `never`. While `Answer` or `S` is a type parameter, the compiler reads this type as
 * `never`, so functions that wrap `tool` keep compiling.
 */
type Mismatch<Answer, S> = true extends Overlap<Awaited<Answer>, Accepted<S>> ? never : any

/** Adds nothing to the options if `Answer` may pass the schema `S`. Otherwise it demands the type that `S` accepts. */
export type CheckedAgainst<Answer, S> = [Mismatch<Answer, S>] extends [never]
  ? unknown
  : { readonly execute: (...args: any) => InputOf<S> | PromiseLike<InputOf<S>> | Steps<unknown> }

/** An `async *execute`, whose answer is the value that it returns or the last that it yields. */
export type Steps<A> = AsyncGenerator<A, A | void>
