/**
 * The keys of a state read fields that the decision core no longer has.
 */
import type { State } from "../state.ts"

const gone = (name: string): never => {
  throw new Error(
    `Decision.${name} read the state of an earlier engine: compare the results of Decision.snapshot instead`
  )
}

/**
 * Always throws.
 *
 * @deprecated Compare the results of `Decision.snapshot`.
 * @since 0.1.0
 */
export const key = (_state: State): string => gone("key")

/**
 * Always throws.
 *
 * @deprecated Compare the results of `Decision.snapshot`.
 * @since 0.1.0
 */
export const wholeKey = (_state: State): string => gone("wholeKey")
