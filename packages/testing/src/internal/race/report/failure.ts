/**
 * The report of a failed run: the problem, the change with the user's lines, the story, and the options that repeat it.
 */
import * as Duration from "effect/Duration"
import { type Change, nameOf } from "../change.ts"
import { type Problem, RaceError } from "../error.ts"
import type { Played } from "../play.ts"
import type { RaceOptions } from "../types.ts"
import { showPlaces } from "./places.ts"
import { showStory } from "./story.ts"

const showChange = ({ change, story }: Played): ReadonlyArray<string> => {
  if (change === undefined) return ["change: none, the plain run fails"]
  const entry = story.find((entry) => entry._tag === "change")
  if (entry === undefined)
    return ["change: none was reached, so the runs differ by themselves. Does setup make all their state?"]
  const places = showPlaces([entry, ...entry.others])
  return [`change: ${entry.words}`, ...places]
}

const showOptions = (only: ReadonlyArray<string>, { patience, seed, slowBy }: RaceOptions): string =>
  Object.entries({ only, slowBy: slowBy === undefined ? undefined : Duration.toMillis(slowBy), seed, patience })
    .flatMap(([name, value]) => (value === undefined ? [] : `${name}: ${JSON.stringify(value)}`))
    .join(", ")

export const failureOf = (
  { cause, ...reason }: Problem,
  played: Played,
  options: RaceOptions,
  repeat?: "unsteady"
): RaceError => {
  const only = played.change === undefined ? [] : [nameOf(played.change)]
  const fields = { reason, only, ...(cause !== undefined && { cause }) }
  if (played.actors.length === 0) return new RaceError({ ...fields, message: `everyRace: ${reason.why}` })
  const lines = [reason.why, ...showChange(played), "events:", ...showStory(played.story)]
  if (played.change?.isLong === true)
    lines.push(
      "check: this delay may last a minute. If the program rightly gives up before that, allow it in the invariant, or set slowBy."
    )
  if (repeat === "unsteady")
    lines.push("check: a repeat of this run ended differently, so it depends on real time or on an earlier run.")
  lines.push(`repeat this run: { ${showOptions(only, options)} }`)
  return new RaceError({ ...fields, message: lines.join("\n") })
}

export const notReached = (change: Change): RaceError => {
  const name = nameOf(change)
  const why = `the run never came to "${name}". The numbers change with your code, Toolscope and Effect: sweep again without only`
  return new RaceError({ reason: { _tag: "NotReached", why }, only: [name], message: `everyRace: ${why}` })
}
