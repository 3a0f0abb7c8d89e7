/**
 * Refuses a write whose parameters contain a mask (`data/secrets/masks.ts`), because it would replace the real secret.
 *
 * | the write | is refused for |
 * | --- | --- |
 * | a call of a turn whose loop has the prompt | a mask that the model was shown |
 * | any other call that a model wrote, also in a program | any registered mask, and outside the gateway a value that is the mask of a `Redacted` |
 * | a call of an MCP tool by code | any registered mask |
 *
 * Other writes of code pass, because they may report an error that has a mask.
 */
import * as Context from "effect/Context"
import { CallError, NotReached } from "../../../CallError.ts"
import { Refusal } from "../../data/refusal.ts"
import {
  listRedactedValuesIn,
  listRegisteredMasksIn,
  listShownRedactedIn,
  listWrittenRedactedIn
} from "../../data/secrets/masks.ts"
import { canonicalParamsOf } from "../../duplicates/writes.ts"
import type { CallSpec } from "../../plan/node.ts"
import { IsCalledByHost, mcpInfoOf } from "../../tool/mcpInfo.ts"
import { underlyingToolOf } from "../../tool/roles.ts"
import { isWrittenByModel } from "../duplicates/watching.ts"
import type { LiveRun } from "../state/liveRun.ts"

/** An application may have dropped the result that an earlier answer quotes. The last answer only has what the model now writes. */
const listShownParts = (prompt: ReadonlyArray<{ readonly role: string; readonly content?: unknown }>): unknown =>
  prompt
    .slice(0, prompt.findLastIndex(({ role }) => role !== "assistant") + 1)
    .map(({ content, role }) =>
      role === "assistant" && Array.isArray(content) ? content.filter(({ type }) => type !== "tool-call") : content
    )

const findMask = (live: LiveRun, params: string): string | undefined => {
  const { services, turn } = live.context
  const masks = listRegisteredMasksIn(params)
  const prompt = turn?.response?.prompt
  if (prompt === undefined) {
    const mayHaveReadRedacted = isWrittenByModel(live) && !Context.get(services, IsCalledByHost)
    return masks[0] ?? (mayHaveReadRedacted ? listRedactedValuesIn(params)[0] : undefined)
  }
  const writtenMasks = [...masks, ...listWrittenRedactedIn(params)]
  if (writtenMasks.length === 0) return undefined
  const promptText = JSON.stringify(listShownParts(prompt))
  const shownMasks = [...listRegisteredMasksIn(promptText), ...listShownRedactedIn(promptText)]
  return writtenMasks.find((mask) => shownMasks.includes(mask))
}

export const findMaskError = (live: LiveRun, spec: CallSpec): CallError | undefined => {
  if (spec.contract.effect === "none" || spec.node.inline) return undefined
  // A tool of an MCP server may be wrapped, for example by a rate limit.
  const isChecked = isWrittenByModel(live) || mcpInfoOf(underlyingToolOf(spec.tool)) !== undefined
  const mask = isChecked ? findMask(live, canonicalParamsOf(spec)) : undefined
  if (mask === undefined) return undefined
  const why = `the parameters contain ${mask}, which only stands for a secret that you cannot see. Leave that part untouched`
  return new CallError({ reason: new NotReached({ why, error: new Refusal(why) }) })
}
