import * as Context from "effect/Context"
import { currentRules, type Rules } from "../data/formats/rulesVersion.ts"

/**
 * The rules by which documents are judged unless the caller names others. A job keeps the rules under which
 * its session began: a replay judges its documents again, and a refusal leaves nothing in the log.
 */
export const DocumentRules: Context.Reference<Rules> = Context.Reference<Rules>("@toolscope/core/DocumentRules", {
  defaultValue: () => currentRules
})
