/**
 * Calls the functions of the application. Only the model would hear of their exceptions, so we log them for the developer.
 */
import { warnOfThrow } from "@toolscope/promise/internal/shared/mistakes"

/** Calls an option whose exception refuses the turn. */
export const deciding = <A>(option: string, decide: () => A): A => {
  try {
    return decide()
  } catch (error) {
    warnOfThrow(`the option ${option}`, "no call of its turn runs", error)
    throw error
  }
}

/** Calls `onReport`, and does not wait for it. */
export const reportTo = <T>(onReport: ((turn: T) => unknown) | undefined, turn: T): void =>
  void (async () => await onReport?.(turn))().catch((error: unknown) =>
    warnOfThrow("the option onReport", "it has missed a report", error)
  )
