/**
 * The engine agrees with `definitions.ts` on generated plans: in the value, the time of the return, and the start and end of each attempt.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session } from "@toolscope/core"
import { Clock, Effect, Exit, Fiber, Option, Random, Schedule } from "effect"
import { TestClock } from "effect/testing"
import { isDeepStrictEqual } from "node:util"
import { isThorough } from "../../../../scripts/vitest/effort.ts"
import * as plain from "./definitions.ts"

type Policies = typeof plain

const engine = (around: (run: Effect.Effect<unknown, unknown>) => unknown): Policies => {
  const policies: any = {
    ...Plan,
    call: (handler: any, retry: any) => Plan.effect(handler, Contract.readOnly, retry && { retry }),
    run: (plan: Plan.Plan<unknown>, options: object) =>
      around(Fanout.run(plan, { ...options, timeout: Infinity, drain: 1e9 }))
  }
  return policies
}
const direct = engine((run) => run)
const asJob = engine((run) => Session.run(run, { id: "job", log: Log.memory() }))

/** The outcomes below a `settled` are compared as the events of their calls. */
const show = (value: any): string => {
  if (Option.isOption(value)) return `option(${Option.isSome(value) ? show(value.value) : ""})`
  if (!Array.isArray(value)) return typeof value === "number" ? String(value) : "settled"
  return value.every((one) => show(one) === "settled") ? "settled" : `[${value.map(show).join()}]`
}
const parityOf = (value: unknown) => Number(/\d+/.exec(show(value))?.[0] ?? 0) % 2
const now = Effect.map(Clock.currentTimeMillis, Math.round)

/** Builds the plan of a seed from these policies, and runs it. Its times are too many for a tie. */
const observe = (seed: number, policies: Policies) =>
  Effect.gen(function* () {
    const random = yield* Random.Random
    const below = (n: number) => Math.floor(random.nextDoubleUnsafe() * n)
    const time = () => 1 + below(10_000_000)
    const some = <A>(make: () => A) => Array.from({ length: 1 + below(4) }, make)
    const calls: Array<Array<string>> = []

    const call = () => {
      const id = calls.push([]) - 1
      const note = (what: string) => Effect.map(now, (at) => calls[id]!.push(`${what} ${at}`))
      const takes = time()
      const cleanup = below(2) === 0 ? Effect.void : Effect.sleep(time() >> 2)
      let failures = Math.max(0, below(7) - 3)
      const handler = Effect.all([note("starts"), Effect.sleep(takes), note("answers")]).pipe(
        Effect.andThen(() => (failures-- > 0 ? Effect.fail(id) : Effect.succeed(id))),
        Effect.onInterrupt(() => Effect.andThen(note("is interrupted"), cleanup))
      )
      return policies.call(
        handler,
        below(3) === 0 ? Schedule.spaced(time() >> 2).pipe(Schedule.upTo({ times: 2 })) : undefined
      )
    }

    const node = (depth: number, mustAgree: boolean): plain.Plan => {
      const inner = () => node(depth - 1, mustAgree)
      const quorum = (agrees: boolean) => {
        const children = some(() => node(depth - 1, mustAgree || agrees))
        const need = 1 + below(children.length)
        if (agrees) return policies.quorum(need, children, { agree: (a, b) => parityOf(a) === parityOf(b) })
        if (below(2) === 0) return policies.quorum(need, children)
        return policies.quorum(need + 1, children, { atLeast: below(need + 1) })
      }
      const kinds = [
        () => policies.all(some(() => (below(3) === 0 ? policies.advisory(inner(), { grace: time() }) : inner()))),
        () => quorum(below(3) === 0),
        () =>
          policies.firstSuccess(some(inner), [{}, { stagger: time() }, { stagger: "infinity" as const }][below(3)]!),
        () => policies.deadline(inner(), time()),
        () => (mustAgree || below(4) === 0 ? policies.atomic(inner()) : policies.settled(inner())),
        call
      ]
      return depth === 0 ? call() : kinds[below(depth === 3 ? 4 : 6)]!()
    }

    const run = policies.run(node(3, false), { concurrency: [1, 2, 3, 100][below(4)]! })
    const fiber = yield* Effect.forkChild(Effect.all([Effect.exit(run), now]))
    yield* TestClock.adjust(1e10)
    const [exit, returnedAt] = yield* Fiber.join(fiber)
    return { value: Exit.isSuccess(exit) ? show(exit.value) : "failed", returnedAt, calls }
  }).pipe(Random.withSeed(seed), Effect.provide(TestClock.layer()), Effect.runPromise)

const plans = isThorough ? 2_000 : 80

it("the engine does what the definitions do, directly and as a job", { timeout: 900_000 }, async () => {
  for (let seed = 0; seed < plans; seed++) {
    const defined = await observe(seed, plain)
    assert.deepStrictEqual(await observe(seed, direct), defined, `seed ${seed}`)
    assert.deepStrictEqual(await observe(seed, asJob), defined, `seed ${seed}, as a job`)
  }
})

it.each(
  Object.entries<Partial<Policies>>({
    "one slot too many": { run: (plan, { concurrency }) => direct.run(plan, { concurrency: concurrency + 1 }) },
    "no retry": { call: (handler) => direct.call(handler) },
    "a call that ignores its stop": { call: (handler, retry) => direct.call(Effect.uninterruptible(handler), retry) },
    "no agreement": {
      quorum: (need, children, options) => direct.quorum(need, children, options?.agree ? {} : options)
    },
    "a quorum that is content with atLeast too early": {
      quorum: (need, children, options) =>
        options?.atLeast ? direct.quorum(options.atLeast, children) : direct.quorum(need, children, options)
    },
    "no grace": { advisory: (child) => direct.advisory(child, { grace: 0 }) },
    "no stagger": { firstSuccess: (children) => direct.firstSuccess(children, {}) },
    "a failure that passes settled": { settled: direct.atomic },
    "a deadline that is a millisecond late": { deadline: (child, millis) => direct.deadline(child, millis + 1) }
  })
)("the comparison finds %s", async (_, fault) => {
  for (let seed = 0; seed < plans; seed++)
    if (!isDeepStrictEqual(await observe(seed, { ...direct, ...fault }), await observe(seed, plain))) return
  assert.fail("no plan shows the fault")
})

it.effect.each([
  [99, true],
  [100, false]
] as const)("a call of exactly its deadline fails: %j", ([millis, succeeds]) =>
  Effect.gen(function* () {
    const fiber = yield* Effect.forkChild(
      Fanout.run(Plan.deadline(Plan.effect(Effect.sleep(millis), Contract.readOnly), 100))
    )
    yield* TestClock.adjust(200)
    assert.strictEqual(Exit.isSuccess(yield* Fiber.await(fiber)), succeeds)
  })
)
