import * as Context from "effect/Context"
import { currentRules, type Rules } from "../data/formats/rulesVersion.ts"

/**
 * The version of the rules by which plan documents are checked, unless the caller names another. A job keeps the
 * version under which its session began: a replay checks its documents again and must get the same result, because a
 * refusal leaves nothing in the log.
 */
export const DocumentRules: Context.Reference<Rules> = Context.Reference<Rules>("@toolscope/core/DocumentRules", {
  defaultValue: () => currentRules
})
