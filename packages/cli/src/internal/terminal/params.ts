import { stringifyMasked } from "@toolscope/core/internal/shared/clients"
import { clip, oneLine } from "./text.ts"

/** The start of a call's parameters, on one line that may end up in a log. Empty if it has none. */
export const briefParams = (params: unknown = {}): string => {
  const text = stringifyMasked(params)
  return text === "{}" ? "" : clip(oneLine(text.slice(0, 1_000)), 72)
}
