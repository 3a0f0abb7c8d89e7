/**
 * The summary of a pass: what the sweep has tried, and what it could not see.
 */
import * as Exit from "effect/Exit"
import { type Change, isAction, longDelayMillis } from "../change.ts"
import { isOtherRuntime } from "../io/otherRuntimes.ts"
import type { Played } from "../play.ts"
import { showExit } from "./values.ts"

export interface Tried {
  readonly change: Change
  readonly isReached: boolean
}

interface Sweep {
  readonly delayMillis: number
  readonly hasLongDelays: boolean
  readonly only: ReadonlyArray<string> | undefined
  readonly plain: Played
  readonly steps: "own" | "all"
  readonly tried: ReadonlyArray<Tried>
}

const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? "" : "s"}`

const warningsOf = ({ plain, tried }: Sweep): ReadonlyArray<string> => {
  const warnings = Object.entries(plain.exits).flatMap(([name, exit]) =>
    Exit.isSuccess(exit) ? [] : `in the plain run, ${name} ${showExit(exit)}`
  )
  const missed = tried.filter(({ isReached }) => !isReached).length
  if (missed > 0)
    warnings.push(
      `${counted(missed, "run")} never came to the change: the program depends on real time, or on an earlier run`
    )
  if (plain.points.wait.length === 0)
    warnings.push(
      "no sleep, request, timer or file operation was seen: wrap the requests of your fakes in Sweep.request"
    )
  if (isOtherRuntime)
    warnings.push("only Node shows the callbacks of node:fs to the sweep, and APIs such as Bun.file are not seen")
  return warnings
}

export const summaryOf = (sweep: Sweep): string => {
  const { delayMillis, hasLongDelays, only, plain, steps, tried } = sweep
  if (only !== undefined) return `tried only: ${only[0] ?? "the plain run"}`
  const count = (action: Parameters<typeof isAction>[0], noun: string): string =>
    counted(tried.filter(({ change, isReached }) => isReached && isAction(action, change)).length, noun)
  const longest = hasLongDelays && delayMillis < longDelayMillis ? "a minute" : `${Math.round(delayMillis)} ms`
  const skipped =
    steps === "own"
      ? 'steps inside libraries (steps: "all")'
      : "steps that Effect runs inline (everyStep with inline: true)"
  return [
    `tried: ${count("slow", "delay")} of up to ${longest}, ${count("pause", "pause")}, ${count("start", "late start")}, ${count("interrupt", "interruption")}`,
    `tools: ${plain.tools.length === 0 ? "none was called" : plain.tools.join(", ")}`,
    `not tried: two changes in one run, longer delays (slowBy), ${skipped}`,
    "not seen: steps inside promises, other runtimes and other processes",
    ...warningsOf(sweep).map((warning) => `check: ${warning}`)
  ].join("\n")
}
