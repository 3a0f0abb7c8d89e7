/**
 * The value in `Contract.found` has the type of the tool's `success`.
 */
import { Contract, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

const options = { success: Schema.DateFromString, contract: Contract.request() }
const date = new Date(0)

Tool.make("open", {
  ...options,
  handler: () => Effect.succeed(date),
  probe: () => Effect.succeed(Contract.found(date))
})
Tool.make("open", { ...options, probe: ({ key }) => Effect.succeed(key !== "" && Contract.found(date)) })
// @ts-expect-error: a number is no date
Tool.make("open", { ...options, probe: () => Effect.succeed(Contract.found(17)) })

const execute = () => Promise.resolve("1970-01-01")
Tool.fromPromise("open", { ...options, execute, probe: () => Promise.resolve(Contract.found(date)) })
// @ts-expect-error: the value is decoded, although `execute` returns the encoded form
Tool.fromPromise("open", { ...options, execute, probe: () => Promise.resolve(Contract.found("1970-01-01")) })
