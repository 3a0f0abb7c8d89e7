/**
 * Why Toolscope refused a plan before anything started: all faults at once, each with its place.
 *
 * @category Errors
 * @since 0.1.0
 */
import * as Data from "effect/Data"
import type * as Format from "./Format.ts"

/**
 * The kind of a fault.
 *
 * - `BadJson`: the text is not JSON
 * - `BadShape`: a part of the plan is missing, unknown or of the wrong type
 * - `BadVersion`: the document has another version of the format
 * - `UnknownTool`: no tool has this name · `DuplicateTool`: two tools share a name
 * - `BadParameters`: the schema of the tool refuses the parameters
 * - `BadId`: an id is empty, too long, or not possible in a path · `DuplicateId`: two siblings share an id
 * - `BadQuorum`: the quorum cannot be reached, or its `atLeast` is out of range · `Empty`: a `firstSuccess` has no children
 * - `BadDuration`: a duration is unreadable, negative, or infinite where it must end · `BadSetting`: another setting is
 *   out of range
 * - `Misplaced`: an `advisory` does not stand directly under `all`, or a `settled` stands where values must agree
 * - `RetryForbidden`, `OverlapForbidden`, `UndoForbidden`: the contract of the tool can never allow it
 * - `BadContract`: a contract is invalid, or contradicts itself · `BadCost`: the cost of a tool is not a valid amount
 * - `OverBudget`: the budget does not suffice for one attempt of each essential call
 * - `Unsupported`: the plan holds code, which a document cannot
 *
 * @since 0.1.0
 */
export type FaultTag =
  | "BadJson"
  | "BadShape"
  | "BadVersion"
  | "UnknownTool"
  | "BadParameters"
  | "BadId"
  | "DuplicateId"
  | "BadQuorum"
  | "Empty"
  | "BadDuration"
  | "BadSetting"
  | "Misplaced"
  | "RetryForbidden"
  | "OverlapForbidden"
  | "UndoForbidden"
  | "BadContract"
  | "BadCost"
  | "OverBudget"
  | "DuplicateTool"
  | "Unsupported"

/**
 * One fault of a plan, and its place.
 *
 * @since 0.1.0
 */
export interface Fault extends Format.Fault {
  readonly _tag: FaultTag
}

/**
 * Toolscope refused a plan or its settings. Nothing was started. `faults` lists everything that is wrong.
 *
 * @example
 * ```ts
 * import { Contract, Fanout, Plan } from "@toolscope/core"
 * import * as Effect from "effect/Effect"
 *
 * const one = Plan.effect(Effect.succeed(1), Contract.readOnly)
 * const error = await Effect.runPromise(Effect.flip(Fanout.run(Plan.quorum(3, [one, one]))))
 * if (error._tag === "PlanError") console.log(error.faults[0]?.message) // => quorum must be between 1 and 2, got 3
 * ```
 *
 * ## Rare faults
 *
 * The manual's `errors.md` lists the common faults. These are the others:
 *
 * | message | what to do |
 * | --- | --- |
 * | **BadContract** `the contract of "pay" contradicts itself …` | `compensate: "atCommit"` needs `Commit.run` and `commit: "marked"` |
 * | **BadId** `id "1" looks like an integer …` | Rename the child, or pass an array |
 * | **DuplicateId** `two siblings have the id "a": rename one` | Rename one |
 * | **BadCost** `cost of "ask": …` | Correct the `cost` of the tool |
 * | **BadVersion** `unsupported plan format version 2 …` | Write `"toolscope": 1`, or update Toolscope |
 * | **BadJson** `line 1, column 2: unexpected …` | Correct it at the position that the message names |
 * | **Unsupported** `an inline Effect is code …` | A plan document holds only data, so make a tool from the Effect |
 * | **Empty** `firstSuccess needs at least one child` | Add a child |
 * | **DuplicateTool** `two tools are named "pay" …` | Rename one |
 *
 * @category Errors
 * @since 0.1.0
 */
export class PlanError extends Data.TaggedError("PlanError")<{ readonly faults: ReadonlyArray<Fault> }> {
  override get message(): string {
    const isOfSettings = this.faults.every(({ pointer }) => pointer !== "" && !pointer.startsWith("/plan"))
    const where = isOfSettings ? "the settings have" : "the plan has"
    return `${where} ${this.faults.length === 1 ? "a fault" : `${this.faults.length} faults`}:\n${this.faults
      .map(({ _tag, message, pointer }) => `  ${pointer === "" ? "(whole plan)" : pointer}: ${_tag}: ${message}`)
      .join("\n")}`
  }
}
