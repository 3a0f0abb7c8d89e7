/**
 * The tool that reads the rest of long results, as the model sees it. Each run gives it a handler of its own.
 */
import { Contract } from "@toolscope/core"
import * as Schema from "effect/Schema"

/** Where to read on: the id of a text that was cut, and an offset in it. */
export const ReadPosition = Schema.Struct({ id: Schema.String, from: Schema.Int })

export const readMoreDefinition = {
  description: "Reads the part of a long result that was left out",
  parameters: ReadPosition,
  success: ReadPosition,
  failure: Schema.String,
  contract: Contract.readOnly
}
