/**
 * The **outcome** of a call: how it really ended.
 *
 * The outcome is not the *verdict*, which is what the policies were told. A call that answers after its timeout has
 * failed for its policy, but its outcome is `Succeeded`.
 *
 * | outcome | the call |
 * | --- | --- |
 * | `Succeeded` | answered with a value. The plan may not have used it |
 * | `Failed` | answered with an error, or gave no answer and cannot have changed anything |
 * | `Cancelled` | was stopped, and no write remains |
 * | `Unknown` | gave no answer, and changed something or may have: check before you repeat it |
 * | `Skipped` | never started |
 * | `Denied` | was refused by a person or by `authorize`, or nobody answered in time |
 * | `Suspended` | still waits for a person's answer |
 *
 * @category Read results
 * @since 0.1.0
 */
import type { CallError } from "./CallError.ts"
import { omitUndefined } from "./internal/data/json/json.ts"

/**
 * The call answered with a value.
 *
 * @since 0.1.0
 */
export interface Succeeded<out A> {
  readonly _tag: "Succeeded"
  readonly value: A
}

/**
 * The call answered with an error, or gave no answer and cannot have changed anything.
 *
 * @since 0.1.0
 */
export interface Failed<out E> {
  readonly _tag: "Failed"
  readonly error: E | CallError
}

/**
 * The call was stopped, and no write remains. `error` is that of the last attempt, if the call was stopped between two
 * attempts.
 *
 * @since 0.1.0
 */
export interface Cancelled<out E> {
  readonly _tag: "Cancelled"
  readonly error?: E | CallError
}

/**
 * The call gave no answer, and changed something or may have. `error` says how it ended, such as a timeout or a defect,
 * if that is known.
 *
 * @since 0.1.0
 */
export interface Unknown<out E> {
  readonly _tag: "Unknown"
  readonly error?: E | CallError
}

/**
 * The call never started.
 *
 * @since 0.1.0
 */
export interface Skipped {
  readonly _tag: "Skipped"
}

/**
 * A person or a rule of `authorize` refused, or nobody answered in time.
 *
 * @since 0.1.0
 */
export interface Denied {
  readonly _tag: "Denied"
  /** The person who refused, if they gave a name. */
  readonly by?: string
  readonly why?: string
}

/**
 * The call still waits for a person's answer.
 *
 * @since 0.1.0
 */
export interface Suspended {
  readonly _tag: "Suspended"
}

/**
 * How a call ended.
 *
 * @since 0.1.0
 */
export type Outcome<A, E = never> = Succeeded<A> | Failed<E> | Cancelled<E> | Unknown<E> | Skipped | Denied | Suspended

/**
 * @category Constructors
 * @since 0.1.0
 */
export const succeeded = <A>(value: A): Outcome<A> => ({ _tag: "Succeeded", value })

/**
 * @category Constructors
 * @since 0.1.0
 */
export const failed = <E>(error: E | CallError): Outcome<never, E> => ({ _tag: "Failed", error })

/**
 * @category Constructors
 * @since 0.1.0
 */
export const cancelled = <E = never>(error?: E | CallError): Outcome<never, E> =>
  error === undefined ? { _tag: "Cancelled" } : { _tag: "Cancelled", error }

/**
 * @category Constructors
 * @since 0.1.0
 */
export const unknown = <E = never>(error?: E | CallError): Outcome<never, E> =>
  error === undefined ? { _tag: "Unknown" } : { _tag: "Unknown", error }

/**
 * @category Constructors
 * @since 0.1.0
 */
export const skipped: Outcome<never> = { _tag: "Skipped" }

/**
 * @category Constructors
 * @since 0.1.0
 */
export const denied = ({ by, why }: { readonly by?: string; readonly why?: string } = {}): Outcome<never> => ({
  _tag: "Denied",
  ...omitUndefined({ by, why })
})

/**
 * @category Constructors
 * @since 0.1.0
 */
export const suspended: Outcome<never> = { _tag: "Suspended" }
