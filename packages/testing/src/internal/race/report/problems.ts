/**
 * Words what went wrong in a run.
 */
import * as Cause from "effect/Cause"
import type { Hang } from "../../simulation/world.ts"
import type { Problem } from "../error.ts"
import { userLineIn } from "../lines.ts"
import type { Place } from "../owner.ts"
import { showLine, showPlaces } from "./places.ts"
import { showError } from "./values.ts"

const tags = {
  layer: "BadTest",
  setup: "BadTest",
  "function actors": "BadTest",
  invariant: "InvariantFailed",
  teardown: "TeardownFailed"
} as const

export type Part = keyof typeof tags

export const failed = (part: Part, cause: Cause.Cause<unknown>): Problem => {
  const error = Cause.squash(cause)
  const line = error instanceof Error ? userLineIn(error.stack ?? "") : undefined
  const why = `the ${part} failed: ${showError(error).trim()}${line === undefined ? "" : `\n  thrown at ${showLine(line)}`}`
  return { _tag: tags[part], why, ...(typeof error !== "string" && { cause: error }) }
}

const reasons: Record<Hang, string> = {
  stuck: "nothing is left that could wake it (if it waits for slow real work, raise patience)",
  endless: "the run never rests"
}

export const hung = (names: ReadonlyArray<string>, hang: Hang, places: ReadonlyArray<Place>): Problem => ({
  _tag: "Hung",
  why: [`${names.join(" and ")} never ended: ${reasons[hang]}`, ...showPlaces(places)].join("\n")
})
