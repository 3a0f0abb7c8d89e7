/**
 * Describes what went wrong in a run.
 */
import * as Cause from "effect/Cause"
import type { Hang } from "../../simulation/world.ts"
import type { Problem } from "../error.ts"
import { findUserLineIn } from "../lines.ts"
import type { OwnerLocation } from "../owner.ts"
import { showLine, showLocations } from "./locations.ts"
import { showError } from "./values.ts"

const tagByPart = {
  layer: "BadTest",
  setup: "BadTest",
  "function actors": "BadTest",
  invariant: "InvariantFailed",
  teardown: "TeardownFailed"
} as const

export type TestPart = keyof typeof tagByPart

export const failureProblem = (part: TestPart, cause: Cause.Cause<unknown>): Problem => {
  const error = Cause.squash(cause)
  const line = error instanceof Error ? findUserLineIn(error.stack ?? "") : undefined
  const why = `the ${part} failed: ${showError(error).trim()}${line === undefined ? "" : `\n  thrown at ${showLine(line)}`}`
  return { _tag: tagByPart[part], why, ...(typeof error !== "string" && { cause: error }) }
}

const hangMessages: Record<Hang, string> = {
  stuck: "nothing is left that could wake it (if it waits for slow real work, raise patience)",
  endless: "the run never rests"
}

export const hangProblem = (
  names: ReadonlyArray<string>,
  hang: Hang,
  locations: ReadonlyArray<OwnerLocation>
): Problem => ({
  _tag: "Hung",
  why: [`${names.join(" and ")} never ended: ${hangMessages[hang]}`, ...showLocations(locations)].join("\n")
})
