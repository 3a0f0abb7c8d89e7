/**
 * The versions of the compile step and of the guest runtime, which together decide the order of a program's calls. Each
 * program stores its version. A change that could reorder calls, or that rewords a result, is a behaviour of a new
 * version. No other file compares a version.
 *
 * The host reads this table too. It lies here because the guest can import only from this folder.
 */

/** Each behaviour, with the first version that has it. */
const behaviours = {
  returnsLastExpression: 2,
  /** A program that ends with a function which nothing calls is refused. */
  refusesForgottenFunction: 2,
  refusesPromiseAsText: 2,
  refusesUnknownLocale: 2,
  /** The globals `TextEncoder`, `TextDecoder` and `structuredClone` exist. */
  hasEncodingAndClone: 2,
  /** A program gets the bytes in a call's value. */
  passesBytes: 2,
  /** The core decides about duplicate writes. Before, `legacy/doubts.ts` did. */
  leavesDuplicatesToCore: 2,
  /** `quorum` takes the option `atLeast`. Before, it ignored a third argument. */
  readsAtLeast: 3
} as const

export type Behaviour = keyof typeof behaviours

/** The latest version that this release can run. */
export const currentVersion: number = Math.max(...Object.values(behaviours))

/** The version of a new program. One without `atLeast` keeps the version before, so that release 0.14 can continue it. */
export const versionFor = (source: string): number =>
  source.includes("atLeast") ? behaviours.readsAtLeast : behaviours.readsAtLeast - 1

export const hasBehaviour = (version: number, name: Behaviour): boolean => version >= behaviours[name]

export const isFromLaterRelease = (version: number): boolean => version > currentVersion
