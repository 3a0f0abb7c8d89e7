/**
 * The errors of a contract test that could not run. A fault of the tool is not an error but a failed check.
 */
import * as Cause from "effect/Cause"
import * as Data from "effect/Data"

/** The part of the user's code that was running. */
export type Part = "make" | "tool" | "layer" | "look" | "setup" | "close"

export type Reason =
  | { readonly _tag: "Refused"; readonly faults: ReadonlyArray<string> }
  | { readonly _tag: "WorldFailed"; readonly during: Part; readonly cause: Cause.Cause<unknown> }
  | { readonly _tag: "Hung"; readonly during: string; readonly hang: "stuck" | "endless" }

const partNames: { readonly [P in Part]: string } = {
  make: "world.make",
  tool: "the function that makes the tool",
  layer: "world.layer",
  look: "world.look",
  setup: "the world of a failure",
  close: "closing the scope of a world"
}

/** @category Errors */
export class ContractTestError extends Data.TaggedError("ContractTestError")<{ readonly reason: Reason }> {
  override get message(): string {
    const { reason } = this
    switch (reason._tag) {
      case "Refused":
        return `ContractTest: invalid options, nothing was started:\n${reason.faults.map((fault) => `  ${fault}`).join("\n")}`
      case "WorldFailed":
        return `ContractTest: ${partNames[reason.during]} failed:\n${Cause.pretty(reason.cause)}`
      case "Hung":
        return reason.hang === "stuck"
          ? `ContractTest: ${reason.during} does not end, and nothing can wake it: a tool that waits for real input and output needs clock "live"`
          : `ContractTest: ${reason.during} does not end, because something in it never rests`
    }
  }
}

export const worldFailed = (during: Part) => (cause: Cause.Cause<unknown>) =>
  new ContractTestError({ reason: { _tag: "WorldFailed", during, cause } })
