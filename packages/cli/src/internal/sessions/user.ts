/**
 * Finds the name of the user who runs this process.
 */
import { userInfo } from "node:os"

/** Returns `undefined` if the user has no name, as in some containers. */
export const userName = (): string | undefined => {
  try {
    return userInfo().username
  } catch {
    return undefined
  }
}
