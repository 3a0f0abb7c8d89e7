/** Decides whether the value that a probe has returned in `Contract.found` can be the result of its call. */
import * as Contract from "../../Contract.ts"
import type * as Tool from "../../Tool.ts"
import { isEffectSchema } from "../data/json/codec.ts"
import { warnOnce } from "../data/mistakes.ts"
import { gateRefusesFoundAdvice, isFound } from "../data/found.ts"
import type { CallFacts } from "./facts.ts"
import { classifyValue, type SuccessEnd } from "./outcomeRules.ts"

/**
 * Checks a probe's value against the tool's `success` schema. Returns `undefined` if the probe gave no value, or one that
 * the call cannot use. The write has happened all the same, so such an answer still counts as a yes.
 */
export const checkFoundResult = (tool: Tool.Any, probeResult: unknown): SuccessEnd | undefined => {
  if (!isFound(probeResult)) return undefined
  if (!Contract.actsAtStart(tool.contract)) return warnOfUnusedResult(tool, `Note that ${gateRefusesFoundAdvice}`)
  // `Contract.found` takes the decoded type of an Effect schema, even if the handler returns the encoded form.
  const answers = isEffectSchema(tool.success) ? "value" : tool.answers
  const end = classifyValue({ ...tool, answers }, probeResult.value)
  if (end._tag === "success") return { ...end, isFound: true }
  return warnOfUnusedResult(
    tool,
    "Pass a value that the tool's result schema accepts, and keep that schema synchronous"
  )
}

const warnOfUnusedResult = ({ name }: Tool.Any, advice: string): undefined => {
  warnOnce(`the probe of "${name}" has found a result that its call cannot use, so it counts as a plain yes. ${advice}`)
  return undefined
}

/**
 * Whether a found result counts as a success for the policies. It does after a timeout, which is a common way to lose
 * a response. After any other stop, nobody waits for the result.
 */
export const acceptsFoundResult = ({ stop }: CallFacts): boolean => stop === undefined || stop.timeout !== undefined
