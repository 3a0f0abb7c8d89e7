/**
 * The calls inside a stopped tool made of tools get its `drain`.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"

const Mail = Tool.fromPromise("mail", {
  contract: Contract.irreversible,
  execute: () => new Promise((resolve) => setTimeout(resolve, 1_200))
})
const Hold = Tool.make("hold", {
  contract: Contract.compensable({ compensate: () => Effect.void }),
  handler: () => Effect.void
})

const mailAfterStop = (tools: ReadonlyArray<Tool.Any>) =>
  Effect.gen(function* () {
    const Outer = Tool.composite("outer", { tools, handler: () => Fanout.run(Plan.call(Mail)) })
    const handle = yield* Fanout.start(Plan.call(Outer), { drain: "2 seconds" })
    yield* Effect.delay(handle.stop("enough"), 10)
    return (yield* handle.report).calls[0]!.calls![0]!
  })

it.live("its calls get all the time to end if none of its tools has an undo", () =>
  Effect.map(mailAfterStop([Mail]), ({ leftBehind }) => assert.isFalse(leftBehind))
)

it.live("also if one has, because undos have their own time", () =>
  Effect.map(mailAfterStop([Mail, Hold]), ({ leftBehind }) => assert.isFalse(leftBehind))
)
