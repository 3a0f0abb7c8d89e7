/**
 * Refuses a write whose parameters contain a mask (`data/secrets/masks.ts`), because it would replace the real secret.
 *
 * | the write | is refused for |
 * | --- | --- |
 * | a call of a turn whose loop has the prompt | a mask that the model was shown |
 * | any other call that a model wrote, also in a program | any registered mask |
 * | a call of an MCP tool by code | any registered mask |
 *
 * Other writes of code pass, because they may report an error that has a mask.
 */
import { CallError, NotReached } from "../../../CallError.ts"
import { Refusal } from "../../data/refusal.ts"
import { listRedactedValuesIn, listRegisteredMasksIn } from "../../data/secrets/masks.ts"
import { canonicalParamsOf } from "../../duplicates/writes.ts"
import type { CallSpec } from "../../plan/node.ts"
import { mcpInfoOf } from "../../tool/mcpInfo.ts"
import { underlyingToolOf } from "../../tool/roles.ts"
import { isWrittenByModel } from "../duplicates/watching.ts"
import type { LiveRun } from "../state/liveRun.ts"

const findMask = ({ context }: LiveRun, params: string): string | undefined => {
  const masks = listRegisteredMasksIn(params)
  const prompt = context.turn?.response?.prompt
  if (prompt === undefined) return masks[0]
  const redactedValues = listRedactedValuesIn(params)
  if (masks.length + redactedValues.length === 0) return undefined
  const shown = JSON.stringify(prompt.filter(({ role }) => role !== "assistant"))
  const shownMasks = listRegisteredMasksIn(shown)
  return masks.find((mask) => shownMasks.includes(mask)) ?? redactedValues.find((value) => shown.includes(value))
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
