import { beforeEach, vi } from "vitest"
import { forgetWarnings } from "../../core/src/internal/data/mistakes.ts"

/** The warnings of the current test that contain this text. */
export const warningsWith = (text: string): ReadonlyArray<string> => {
  const warnings: Array<string> = []
  beforeEach(() => {
    warnings.length = 0
    forgetWarnings()
    const spy = vi.spyOn(console, "error").mockImplementation((...all) => {
      if (all.join(" ").includes(text)) warnings.push(all.join(" "))
    })
    return () => spy.mockRestore()
  })
  return warnings
}
