import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Tool } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import { Effect, Exit, Option, Ref } from "effect"
import { finds } from "./support.ts"

const io = Effect.sleep(10)
const counter = Effect.sync(() => ({ count: 0 }))
const list = Effect.sync((): Array<string> => [])
const request = <A>(effect: Effect.Effect<A>) => Sweep.request(effect, () => "lost")

describe("everyRace finds, repeats and does not invent a bug that needs", () => {
  it.effect("a slow call among the parallel calls of one actor", () =>
    finds(/^slow start of save #1$/, (isFixed, options) =>
      Sweep.everyRace(
        {
          setup: list,
          actors: (order) => {
            const contract = Contract.request(isFixed ? { resource: "note" } : {})
            const tools = ["save", "send"].map((name) =>
              Tool.make(name, { contract, handler: () => Effect.sync(() => order.push(name)) })
            )
            return { turn: Fanout.run(Plan.all(tools.map((tool) => Plan.call(tool, {})))) }
          },
          invariant: (order) => order.join() !== "send,save"
        },
        options
      )
    )
  )

  it.effect("a pause between two steps", () =>
    finds(/^pause at step/, (isFixed, options) =>
      Sweep.everyRace(
        {
          setup: Ref.make(0),
          actors: (ref) => {
            const add = isFixed
              ? Ref.update(ref, (n) => n + 1)
              : Effect.flatMap(Ref.get(ref), (n) => Ref.set(ref, n + 1))
            return { both: Effect.all([add, add], { concurrency: 2 }) }
          },
          invariant: (ref, { both }) => Exit.isFailure(both) || Ref.getUnsafe(ref) === 2
        },
        options
      )
    )
  )

  it.effect("a late start", () =>
    finds(/^start reader at wait/, (isFixed, options) =>
      Sweep.everyRace(
        {
          setup: counter,
          actors: (state) => {
            const add = (by: number) => Effect.sync(() => (state.count += by))
            const writer = Effect.uninterruptible(Effect.all(isFixed ? [io, add(2)] : [add(1), io, add(1)]))
            return { reader: Effect.sync(() => state.count), writer }
          },
          invariant: (_, { reader }) => Exit.isFailure(reader) || reader.value !== 1
        },
        options
      )
    )
  )

  it.effect("one interrupted actor", () =>
    finds(/^interrupt first/, (isFixed, options) =>
      Sweep.everyRace(
        {
          setup: counter,
          actors: (pool) => {
            const steps = Effect.all([Effect.sync(() => pool.count++), io, Effect.sync(() => pool.count--)])
            return { first: isFixed ? Effect.uninterruptible(steps) : steps, second: io }
          },
          invariant: (pool, { second }, { interrupted }) =>
            pool.count === 0 && (Exit.isSuccess(second) || interrupted.includes("second"))
        },
        options
      )
    )
  )

  it.effect("a sleep that ends between two later wake-ups", () =>
    finds(/, until wake-up #1$/, (isFixed, options) =>
      Sweep.everyRace(
        {
          setup: list,
          actors: (order) => {
            const note = (word: string, millis: number) =>
              Effect.delay(
                Effect.sync(() => order.push(word)),
                millis
              )
            return {
              both: Effect.all([note("read", 10), Effect.andThen(note("empty", 20), note("fill", 10))], {
                concurrency: isFixed ? 1 : 2
              })
            }
          },
          invariant: (order) => order.join() !== "empty,read,fill"
        },
        options
      )
    )
  )

  it.effect("a timeout, unless slowBy stays below it", () =>
    finds(/, by a minute$/, (isFixed, options) =>
      Sweep.everyRace(
        {
          setup: Effect.void,
          actors: () => ({ one: Effect.timeoutOption(io, "30 seconds") }),
          invariant: (_, { one }) => Exit.isFailure(one) || Option.isSome(one.value)
        },
        isFixed ? { slowBy: "29 seconds" } : options
      )
    )
  )

  it.effect("a marked request that lands after its client has left", () =>
    finds(/^interrupt client/, (isFixed, options) =>
      Sweep.everyRace(
        {
          setup: Effect.sync(() => ({ paid: 0, noted: 0 })),
          actors: (shop) => {
            const pay = Effect.map(request(Effect.map(io, () => shop.paid++)), () => shop.noted++)
            return { client: isFixed ? Effect.uninterruptible(pay) : pay }
          },
          invariant: ({ noted, paid }) => noted === paid
        },
        options
      )
    )
  )
})

describe("with tools, everyRace", () => {
  const Slow = Tool.make("slow", {
    contract: Contract.request(),
    timeout: "12 seconds",
    handler: () => Effect.sleep("10 seconds")
  })
  const sweep = (options?: Sweep.RaceOptions) =>
    Sweep.everyRace(
      {
        setup: Effect.void,
        actors: () => ({ one: Fanout.call(Slow, {}) }),
        invariant: (_, { one }, { interrupted }) => interrupted.length > 0 || Exit.isSuccess(one)
      },
      options
    )

  it.effect("delays by at most 1.5 seconds, and says what it has left out", () =>
    Effect.map(sweep(), ({ summary }) =>
      assert.match(summary, /^tried: \d+ delays of up to 1500 ms, .*\ntools: slow\nnot tried: .*steps: "all"/)
    )
  )

  it.effect("tries the steps of libraries only on request", () =>
    Effect.map(Effect.all([sweep(), sweep({ steps: "all" })]), ([own, all]) => assert.isAbove(all.runs, 2 * own.runs))
  )
})
