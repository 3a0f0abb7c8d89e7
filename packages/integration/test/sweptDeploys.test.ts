/**
 * `everyDeploy` continues the job of one release with another. The list of what the tools have done judges.
 */
import { assert, describe, it } from "@effect/vitest"
import { Program } from "@toolscope/cluster"
import { Contract, Fanout, Question, Session, Tool } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import { Context, Effect, Exit, Layer, Schema } from "effect"

const Done = Context.Service<Array<string>>("Done")
const makeProgram = (name: string) => Program.make(name, { input: Schema.String, success: Schema.Void })
const Order = makeProgram("Order")
const Parcel = makeProgram("Parcel")

type Code = Effect.Effect<unknown, unknown, Array<string>>

const write = (name: string, euros = 7): Code =>
  Fanout.call(
    Tool.make(name, {
      parameters: Schema.Struct({ euros: Schema.Int }),
      contract: Contract.irreversible,
      handler: () => Done.useSync((done) => done.push(name))
    }),
    { euros }
  )

const ask = (prompt: string): Code =>
  Fanout.call(
    Tool.make("confirm", {
      contract: Contract.readOnly,
      handler: () => Question.ask({ prompt, schema: Schema.Boolean })
    })
  )

const release =
  (first: Code, program = Order, isChild = false) =>
  (done: Array<string>) => {
    const code = Effect.gen(function* () {
      yield* first
      yield* Effect.sleep("3 days")
      yield* write("mail")
    }).pipe(Effect.orDie)
    const layer = Layer.merge(
      isChild ? program.layer(() => Effect.orDie(Parcel.run("parcel", "7"))) : program.layer(() => code),
      Parcel.layer(() => code)
    )
    return { program, input: "7", layer: Layer.provide(layer, Layer.succeed(Done, done)) }
  }

const sweep = (from: ReturnType<typeof release>, to: ReturnType<typeof release>) =>
  Sweep.everyDeploy(
    {
      setup: Effect.sync((): Array<string> => []),
      from,
      to,
      answer: () => true,
      invariant: (done, exit) => Exit.isSuccess(exit) && done.filter((name) => name !== "audit").join() === "pay,mail"
    },
    { traces: false }
  )

const pay = write("pay")

describe("a sweep of deploys", () => {
  it.effect("passes a new call behind a patch, with a deploy at each wait and each write", () =>
    Effect.gen(function* () {
      const auditIfPatched = Effect.flatMap(Session.patched("audit"), (isNew) => (isNew ? write("audit") : Effect.void))
      const { tried } = yield* sweep(release(pay), release(Effect.andThen(auditIfPatched, pay)))
      assert.deepStrictEqual(tried.flat(), [
        "stop during pay #1",
        "stop after pay #1",
        "deploy during wait #1",
        "stop during mail #1",
        "stop after mail #1"
      ])
    })
  )

  it.effect.each([
    ["a new call", release(pay), release(Effect.andThen(pay, write("audit"))), /audit[^]*Session\.patched/],
    [
      "the changed parameter, and the line of its call",
      release(pay),
      release(write("pay", 8)),
      /parameter "euros" has changed[^]*the replay had reached .*sweptDeploys\.test\.ts.*\n +yield\* first/
    ],
    [
      "a dropped answer",
      release(Effect.andThen(ask("Pay?"), pay)),
      release(Effect.andThen(ask("Pay now?"), pay)),
      /dropped an answer: `confirm` asked "Pay\?", and now asks "Pay now\?"/
    ],
    ["a new defect", release(pay), release(Effect.andThen(pay, Effect.die("typo"))), /typo/],
    [
      "a changed child",
      release(pay, Order, true),
      release(write("pay", 8), Order, true),
      /cannot continue the job parcel: .*"euros"/
    ],
    ["a renamed Program", release(pay), release(pay, makeProgram("Sale")), /"Sale" does not know the job/]
  ] as const)("names %s", ([, from, to, expected]) =>
    Effect.map(Effect.flip(sweep(from, to)), ({ message, reason }) => {
      assert.match(message, expected)
      assert.strictEqual(reason._tag, "Diverged")
    })
  )

  it.effect.each([
    [undefined, "everyDeploy: to must be a function, got undefined"],
    [() => pay, "from and to must each return { program, input, layer }"]
  ] as const)("refuses a release that is no Program (%#)", ([to, expected]) =>
    Effect.map(Effect.flip(sweep(release(pay), to as never)), ({ message }) => assert.include(message, expected))
  )
})
