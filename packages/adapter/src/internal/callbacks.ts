/**
 * Calls the functions of the application. The developer would not see their exceptions otherwise, so we log them.
 */
import { warnOfThrow } from "@toolscope/promise/internal/shared/mistakes"

/** Calls a function that the application passed as an option. If it throws, warns and rethrows, which refuses the turn. */
export const callOptionOrWarn = <A>(optionName: string, callOption: () => A): A => {
  try {
    return callOption()
  } catch (error) {
    warnOfThrow(`the option ${optionName}`, "no call of its turn runs", error)
    throw error
  }
}

/** Calls `onReport`, and does not wait for it. */
export const notifyOnReport = <T>(onReport: ((turn: T) => unknown) | undefined, turn: T): void =>
  void (async () => await onReport?.(turn))().catch((error: unknown) =>
    warnOfThrow("the option onReport", "it has missed a report", error)
  )
