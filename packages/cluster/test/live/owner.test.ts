/** The option `owner` keeps the result of a write under `Contract.once` from other users. */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Session, Tool } from "@toolscope/core"
import { Effect, Layer, Schema } from "effect"
import { Program, Runner } from "../../src/index.ts"

const Checkout = Program.make("Checkout", { input: Schema.Struct({ user: Schema.String }), success: Schema.String })

const makePayment = (approval: "always" | "never") => {
  let charges = 0
  const Pay = Tool.make("pay", {
    parameters: Schema.Struct({ order: Schema.Int }),
    success: Schema.String,
    contract: Contract.once(["order"]),
    approval,
    handler: () => Effect.sync(() => `receipt ${++charges}`)
  })
  return Effect.catch(Fanout.call(Pay, { order: 1042 }), (error) => Effect.succeed(`${Fanout.reasonOf(error)?._tag}`))
}

it.live("gives a receipt to another job of its user, and to no other user", () => {
  const pay = makePayment("never")
  const live = Checkout.layer(() => pay, { owner: ({ user }) => user })
  return Effect.gen(function* () {
    const results = yield* Effect.forEach(["ada", "bob", "ada"], (user, i) => Checkout.run(`request-${i}`, { user }))
    assert.deepStrictEqual(results, ["receipt 1", "RepeatRefused", "receipt 1"])
  }).pipe(Effect.provide(Layer.provideMerge(live, Runner.sqlite(":memory:"))))
})

it.live("with services and no owner, gives a receipt only to a job with an equal input", () => {
  const pay = makePayment("never")
  const live = Checkout.layer(() => pay, { services: () => Layer.empty })
  return Effect.gen(function* () {
    const results = yield* Effect.forEach(["ada", "bob", "ada"], (user, i) => Checkout.run(`request-${i}`, { user }))
    assert.deepStrictEqual(results, ["receipt 1", "RepeatRefused", "receipt 1"])
  }).pipe(Effect.provide(Layer.provideMerge(live, Runner.sqlite(":memory:"))))
})

it.live("continues a job that began without an owner", () => {
  const pay = makePayment("always")
  const live = Checkout.layer(() => pay, { owner: ({ user }) => user })
  return Effect.gen(function* () {
    const { log } = yield* Runner.Runner
    yield* Effect.flip(Session.run(pay, { id: "old", log }))
    const [question] = yield* Session.questions(log, "old")
    yield* Session.answer(log, "old", question!.id, true)
    assert.strictEqual(yield* Checkout.run("old", { user: "ada" }), "receipt 1")
  }).pipe(Effect.provide(Layer.provideMerge(live, Runner.sqlite(":memory:"))))
})
