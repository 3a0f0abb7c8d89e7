/** Warns the developer of a handler that threw, or that broke its schema, and of a quorum whose `agree` threw. */
import * as Cause from "effect/Cause"
import * as Schema from "effect/Schema"
import { isCallError } from "../../CallError.ts"
import * as codec from "../data/codec.ts"
import { warnOfThrow } from "../data/mistakes.ts"
import type { AttemptEnd } from "../run/outcomeRules.ts"
import type { Attempt } from "./attempt.ts"
import type { LiveRun } from "./liveRun.ts"

export const warnOfDefect = (
  live: LiveRun,
  { spec }: Attempt,
  { error }: AttemptEnd & { readonly _tag: "noAnswer" }
): void => {
  const reason = error?.reason
  if (reason?._tag === "Defect" || reason?._tag === "Threw")
    live.warn(spec, "died: its handler has a bug", Cause.die(reason.defect))
}

/** Warns if the `failure` schema throws. The caller still gets the typed error, so the bug would otherwise go unnoticed. */
export const warnOfSchema = (live: LiveRun, { spec }: Attempt, error: unknown): void => {
  const { failure } = spec.tool
  if (failure === Schema.Never || isCallError(error)) return
  const defect = codec.defectIn(codec.of(failure).encode(error))
  if (defect !== undefined) live.warn(spec, `has a bug in its failure schema: ${defect}`)
}

/** The plan may succeed although `agree` has thrown, and then no error has that cause. */
export const warnOfAgree = ({ context, run, wasClosed }: LiveRun): void => {
  if (wasClosed || run.agreements.errors.size === 0) return
  for (const thrown of run.agreements.errors.values())
    warnOfThrow("agree", "its quorum fails", thrown, context.services)
}
