/** The jobs of the golden logs `parents.sql`. The id of a parent says how it calls its child, and it then asks to mail. */
import { Contract, Fanout, Session, Signal, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { Program } from "../../src/index.ts"

export const Child = Program.make("Child", { input: Schema.String, success: Schema.String })
export const Parent = Program.make("Parent", { input: Schema.String, success: Schema.String })

export const Delivered = Signal.make("delivered", Schema.String)

export const makeParents = () => {
  const writes: Array<string> = []
  const Write = Tool.make("write", {
    parameters: Schema.Struct({ id: Schema.String, asks: Schema.Boolean }),
    contract: Contract.request(),
    approval: ({ asks }) => asks,
    handler: ({ id }) => Effect.sync(() => void writes.push(id))
  })
  const child = Effect.fnUntraced(function* (kind: string, id: string) {
    if (kind === "slow") yield* Session.step("work", Effect.sleep("22 seconds"), { success: Schema.Void })
    yield* Fanout.call(Write, { id, asks: kind === "asks" })
    return kind
  }, Effect.orDie)
  const callChild = Effect.fnUntraced(function* (way: string) {
    const run = (kind: string, suffix = "") => Child.run(`${way}/child${suffix}`, kind)
    switch (way) {
      case "quick":
      case "slow":
      case "asks":
        return yield* run(way)
      case "polls":
        return yield* Child.runToEnd(`${way}/child`, "asks")
      case "timeout":
        return yield* Effect.timeout(run("quick"), "1 minute")
      case "several":
        return (
          (yield* Effect.all([run("quick", "1"), run("quick", "2")], { concurrency: 2 })).join() + (yield* run("quick"))
        )
      case "signal":
        return yield* Effect.andThen(Delivered.await, Delivered.await)
      default:
        return yield* Effect.as(Child.start(`${way}/child`, "quick"), "started")
    }
  })
  const parent = (way: string, id: string) =>
    Effect.orDie(Effect.tap(callChild(way), () => Fanout.call(Write, { id, asks: true })))
  return { live: Layer.merge(Child.layer(child), Parent.layer(parent)), writes }
}
