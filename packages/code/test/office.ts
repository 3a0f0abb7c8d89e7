/**
 * Tools and programs with which the tests of each entry look at what a model reads.
 */
import { Contract, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

const parameters = Schema.Struct({ to: Schema.String })

/** `onHang` is called when `hang` has started. */
export const office = (onHang: () => void = () => {}) => [
  Tool.make("find", { contract: Contract.readOnly, handler: () => Effect.succeed("ada") }),
  Tool.make("mail", { parameters, contract: Contract.irreversible, handler: () => Effect.succeed("sent") }),
  Tool.make("pay", {
    parameters,
    contract: Contract.irreversible,
    failure: Schema.String,
    handler: () => Effect.fail("no answer")
  }),
  Tool.make("hold", {
    contract: Contract.compensable({ compensate: () => Effect.void }),
    handler: () => Effect.void
  }),
  Tool.make("hang", { contract: Contract.readOnly, handler: () => Effect.andThen(Effect.sync(onHang), Effect.never) })
]

const begin = `const to = await tools.find()
  console.log("found", to)
  await tools.mail({ to })`

export const programs = {
  succeeds: `${begin}\nawait tools.pay({ to }).catch(() => {})\nreturn 1`,
  fails: `${begin}\nawait tools.mail({}).catch(() => {})\nawait tools.pay({ to })`,
  hangs: `${begin}\nawait tools.hang()`
}
