/**
 * The manual's batch that writes, as it is printed. The shop's ledger judges.
 */
import { assert, expect, it } from "@effect/vitest"
import { Log } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import { Context, Effect, Layer, Logger } from "effect"
import { useVirtualTime } from "../../../../../scripts/vitest/virtualClock.ts"
import { type Edit, load, type World } from "../../manual/recipes/load.ts"

useVirtualTime()

const loadBatch = (edit?: Edit) => load("batches", edit)

class Defined extends Context.Service<Defined, any>()("Defined") {}

const sweep = async (edit?: Edit) => {
  const recipe = await loadBatch(edit)
  const start = (world: World) => ({
    reply: Defined.use(({ night }) => Effect.repeat(night(["1042"]) as Effect.Effect<void>, { times: 1 })),
    layer: Layer.unwrap(
      Effect.promise(async () => {
        const defined = await recipe.evaluate(world)
        return Layer.merge(defined.Services as Layer.Layer<never>, Layer.succeed(Defined, defined))
      })
    )
  })
  const invariant = ({ alerts, shop }: World, _: unknown, { faults, looseEnds }: Sweep.Aftermath) => {
    assert.isAtMost(shop.mails.length, 1, "mailed twice")
    if (faults.length === 0) assert.lengthOf(shop.mails, 1)
    for (const { id, owner } of looseEnds) assert(owner === "runtime" || alerts.has(id), "nobody was alerted")
  }
  const setup = Effect.sync(recipe.makeWorld)
  return Effect.runPromise(Sweep.everyFault({ setup, start, invariant }, { faults: "strict", traces: false }))
}

it("two nights survive every fault", async () => {
  const { tried } = await sweep()
  for (const fault of ["crash", "lost answer of remind"]) assert.include(tried.join(), fault)
})

it("mails twice if the mail claims to be idempotent", async () => {
  await expect(sweep([/once\(\["order"\], /, 'request({ repeat: "natural" }, '])).rejects.toThrow("mailed twice")
})

const mailsAfterBadNight = async (edit?: Edit) => {
  const recipe = await loadBatch(edit)
  const [world, log] = [recipe.makeWorld(), Log.memory()]
  const refusing = { mail: () => Promise.reject(Object.assign(new Error("the token has expired"), { status: 401 })) }
  for (const shop of [refusing, world.shop, world.shop]) {
    const { night, Services } = await recipe.evaluate(world, { shop })
    await (night(["1042", "1043"]) as Effect.Effect<void>).pipe(
      Effect.provide([Services as Layer.Layer<never>, Logger.layer([])]),
      Effect.provideService(Log.Current, log),
      Effect.runPromise
    )
  }
  return world.shop.mails.length
}

it("recovers from a night of 401, but not without its retry", async () => {
  assert.strictEqual(await mailsAfterBadNight(), 2)
  assert.strictEqual(await mailsAfterBadNight([/ {2}.*Session\.retry.*\n/, ""]), 0)
})
