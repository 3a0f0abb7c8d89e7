/**
 * Detects in the animal's ledger when a moment has come.
 */
import type { Record } from "@toolscope/testing/Ledger"
import * as Zoo from "@toolscope/testing/Zoo"
import type { Cell, Moment, Result } from "./types.ts"
import { shapes } from "./shapes.ts"

/**
 * Does this record mark the moment? A tool that commits at start writes one record for its act. At the gate there are two, for its beginning and
 * its end.
 */
const isAt = (moment: Moment, animal: Cell["animal"], { what }: Record): boolean => {
  const { contract } = Zoo.tools[Zoo.animals[animal].tool]
  const marks = contract.effect !== "none" && contract.commit === "marked"
  switch (moment) {
    case "never":
    case "before start":
      return false
    case "before commit":
      return what === "began"
    case "in commit":
      return what === "committing"
    case "after commit":
      return what === (marks ? "concluded" : "committed")
    case "in undo":
      return what === "undoing"
  }
}

const isAnimal = ({ call }: Record): boolean => !["/second", "/ok", "/before"].some((other) => call.endsWith(other))

/** Returns the action to take after a record. A plan that stops the animal by a timer needs none. */
export const stopsOf = (
  { animal, moment, policy }: Cell,
  act: { readonly lose: () => void; readonly stop: () => void }
): ((record: Record) => (() => void) | undefined) => {
  let isLost = moment !== "in undo" || shapes[policy].by === "time"
  let isStopped = false
  return (record) => {
    if (isStopped || !isAnimal(record)) return undefined
    if (!isLost) {
      if (!isAt("after commit", animal, record)) return undefined
      isLost = true
      return act.lose
    }
    if (!isAt(moment, animal, record)) return undefined
    isStopped = true
    return act.stop
  }
}

/** Milliseconds until each moment came for the first time. */
export const firstAt = (animal: Cell["animal"], records: ReadonlyArray<Record>): Result["firstAt"] => {
  const times: { [M in Moment]?: number } = { "before start": 0 }
  for (const moment of ["before commit", "in commit", "after commit", "in undo"] as const) {
    const record = records.find((record) => isAnimal(record) && isAt(moment, animal, record))
    if (record !== undefined) times[moment] = record.at
  }
  return times
}

/** The time at which the plan stops the animal, if it does so by a timer and the moment ever comes. */
export const timeOf = ({ by, moment, policy }: Cell, first: Result["firstAt"]): number | undefined => {
  if (shapes[policy].by !== "time" || (by !== "plan" && moment !== "in undo")) return undefined
  const at = first[moment === "in undo" ? "after commit" : moment]
  return at === undefined ? undefined : at + 5
}
