/**
 * Each payment recipe, of the manual or of recipes/payments.md, passes a strict sweep as it is printed, and fails without one of its lines. The shop's ledger judges.
 */
import { assert, describe, expect, it } from "@effect/vitest"
import { Log } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import * as Chats from "@toolscope/testing/chat"
import { Context, Effect, Layer } from "effect"
import { useVirtualTime } from "../../../../../scripts/vitest/virtualClock.ts"
import { type Edit, load, type Recipe, type World } from "../../manual/recipes/load.ts"
import { layerOf, post } from "../../manual/recipes/promises.ts"

useVirtualTime()

/** `nextId` returns the id that the client gives its next request. */
type Sweeper = (recipe: Recipe, nextId: () => string) => Promise<Sweep.FaultsSwept>

const strict = { faults: "strict", traces: false } as const
const text = "Pay order 1042"
const order = { order: "1042", card: "visa" }

const invariant = ({ alerts, shop }: World, _: unknown, { faults, looseEnds }: Sweep.Aftermath): void => {
  const { mails, payments, rooms } = shop
  assert.isAtMost(payments.length, 1, "paid twice")
  assert.isAtMost(mails.length + rooms.length, 1, "mailed or booked twice")
  if (faults.length === 0) assert.deepEqual([payments.length, mails.length + rooms.length], [1, 1])
  if (looseEnds.length === 0) assert.isAtMost(rooms.length, payments.length, "an unpaid room remains")
  for (const { id, owner, tool } of looseEnds)
    assert(owner === "runtime" || alerts.has(id), `nobody was alerted about ${tool}`)
}

const sagaInvariant: typeof invariant = (world, exit, aftermath) => {
  invariant(world, exit, aftermath)
  assert.isAtLeast(world.shop.rooms.length, world.shop.payments.length, "paid without a room")
}

class Defined extends Context.Service<Defined, any>()("Defined") {}

const servicesOf = (recipe: Recipe, world: World): Layer.Layer<Defined> =>
  Layer.unwrap(
    Effect.promise(async () => {
      const defined = await recipe.evaluate(world)
      return Layer.merge(defined.Services as Layer.Layer<never>, Layer.succeed(Defined, defined))
    })
  )

const withEffect =
  (send: (defined: any, id: string) => Effect.Effect<unknown, unknown>, judge = invariant): Sweeper =>
  (recipe, nextId) => {
    const reply = Defined.use((defined) => send(defined, nextId()))
    const start = (world: World) => ({ reply, layer: servicesOf(recipe, world) })
    return Effect.runPromise(
      Sweep.everyFault({ setup: Effect.sync(recipe.makeWorld), start, invariant: judge }, strict)
    )
  }

const withPromises =
  (bodyOf: (id: string) => object, judge = invariant): Sweeper =>
  (recipe, nextId) => {
    const reply = Effect.suspend(() => post(bodyOf(nextId())))
    const start = (world: World) => ({ reply, layer: Layer.provide(layerOf(recipe, world), Log.layerMemory) })
    return Effect.runPromise(
      Sweep.everyFault({ setup: Effect.sync(recipe.makeWorld), start, invariant: judge }, strict)
    )
  }

const withChats: Sweeper = ({ evaluate, makeWorld }) => {
  const start = async (world: World) => (await evaluate(world, { createChats: (options: object) => options })).chats
  return Chats.everyFault({ setup: makeWorld, start, messages: [text], invariant }, strict)
}

const sweepers = {
  "effect-ai": withEffect(({ reply }, id) => reply("chat-1", { id, text })),
  services: withEffect(({ checkout }, id) => checkout("user-7", { id, ...order }), sagaInvariant),
  "ai-sdk": withPromises((id) => ({ id: "chat-1", messages: [{ id, role: "user", parts: [{ type: "text", text }] }] })),
  chat: withChats,
  promises: withPromises((id) => ({ id, ...order }), sagaInvariant)
}

const newIds = (): (() => string) => {
  let count = 0
  return () => `message-${++count}`
}

const omissions: ReadonlyArray<readonly [line: string, edit: Edit, harm: string]> = [
  [
    "once on the payment",
    [/(payOnce = \w+)\.once\(\["order"\], (\{[^]*?)probeSeesAll.*\n.*/, "$1.request($2"],
    "paid twice"
  ],
  ["once on the other write", [/once\(\["order"\], \{ isAnswer/, "request({ isAnswer"], "mailed or booked twice"],
  ["the key", [/shop\.pay\(params, \S*requestId\)/, "shop.pay(params)"], "paid"],
  ["the worker", [/yield\* Effect\.forkScoped.*|void inbox[^]*?\}\)$|inbox: \{.*/m, ""], "nobody was alerted"]
]

describe.each(Object.entries(sweepers))("the recipe of %s", (page, sweep) => {
  it("survives every fault", async () => {
    const { summary, tried } = await sweep(await load(page), newIds())
    assert.include(summary, "late arrivals")
    // the AI SDK checks the pattern before the adapter gets a call, so the sweep cannot see it
    if (page !== "ai-sdk") assert.notMatch(summary, /check: (?!the sweep sends a message again)/)
    for (const fault of ["crash", "lost answer of pay", "repeat of"]) assert.include(tried.join(), fault)
  })

  it.each(omissions)("fails without %s", async (_, edit, harm) => {
    await expect(sweep(await load(page, edit), newIds())).rejects.toThrow(`the invariant failed: ${harm}`)
  })
})

it.each(["services", "promises"] as const)(
  "the job of %s survives every fault if its client repeats one id",
  async (page) => {
    assert.isAbove((await sweepers[page](await load(page), () => "message-1")).faults, 0)
  }
)

it("no race between two checkouts of services pays or books twice", async () => {
  const recipe = await load("services")
  const setup = Effect.promise(async () => {
    const world = recipe.makeWorld()
    return { ...world, defined: await recipe.evaluate(world), log: Log.memory() }
  })
  const click = ({ defined, log }: Effect.Success<typeof setup>, id: string): Effect.Effect<unknown, unknown> =>
    defined
      .checkout("user-7", { id, ...order })
      .pipe(Effect.provide(defined.Services), Effect.provideService(Log.Current, log))
  const counts = new Set<number>()
  const sweep = Sweep.everyRace({
    setup,
    actors: (world) => ({ first: click(world, "1"), second: click(world, "2") }),
    invariant: ({ shop }) => {
      counts.add(shop.payments.length)
      return shop.payments.length <= 1 && shop.rooms.length <= 1
    }
  })
  await Effect.runPromise(sweep)
  assert.include([...counts], 1)
})
