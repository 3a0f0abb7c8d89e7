/**
 * Commits and undos of handlers on Effect 3.
 */
import { all, answer, atomic, call, contract, deadline, deny, openLog, run, tool } from "@toolscope/effect3"
import type { HandlerContext, Tool } from "@toolscope/effect3"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { assert, it } from "vitest"

const marked = (handler: (context: HandlerContext) => Effect.Effect<unknown, unknown>) =>
  Effect.runSync(
    tool({ name: "t", contract: { effect: "additive", commit: "marked" }, handler: (_, context) => handler(context) })
  )

/** Runs one call in a stored session, and says yes to its question. */
const stored = async (one: Tool<string, {}>) => {
  const log = await openLog()
  const running = run(call(one), { tools: [one], session: { id: "s", log } })
  const first = await Effect.runPromise(running)
  if (first.status !== "suspended") return first
  await answer(log, "s", first.questions[0]!.id, true)
  return Effect.runPromise(running)
}

const confirm = ({ ask }: HandlerContext) =>
  Effect.promise(() => ask({ prompt: "Continue?", schema: Schema.standardSchemaV1(Schema.Boolean) }))

const undos: Record<string, (undo: () => void) => unknown> = {
  "an Effect": (undo) => Effect.sync(undo),
  "a promise of an Effect": (undo) => Promise.resolve(Effect.sync(undo)),
  "an empty Option": (undo) => (undo(), Option.none())
}

it.each(Object.entries(undos))("completes an undo that returns %s", async (_, undo) => {
  const rooms = new Set<string>()
  const book = (key: string) => Effect.sync(() => void rooms.add(key))
  const compensate = ({ key }: { readonly key: string }) => undo(() => rooms.delete(key))
  const program = Effect.gen(function* () {
    const a = yield* tool({
      name: "a",
      contract: { effect: "additive", compensate },
      handler: (_, { idempotencyKey }) => book(idempotencyKey)
    })
    const b = yield* tool({
      name: "b",
      contract: { effect: "additive", commit: "marked", compensate: "atCommit" },
      handler: (_, { commit }) => commit(book, { compensate })
    })
    const isBooked = Effect.repeat(Effect.sleep(1), { until: () => rooms.size === 2 })
    const no = yield* tool({ name: "no", contract: contract.readOnly, handler: () => Effect.flip(isBooked) })
    return yield* run(atomic(all([call(a), call(b), call(no)])), { tools: [a, b, no] })
  })
  const { calls } = await Effect.runPromise(program)
  assert.deepStrictEqual(
    calls.flatMap(({ effects }) => effects.map(({ state }) => state)),
    ["compensated", "compensated"]
  )
  assert.isEmpty(rooms)
})

it("does not retry a commit that died, at first or on replay", async () => {
  let payments = 0
  const pay = Effect.suspend(() => Effect.dieMessage(`unreadable receipt ${++payments}`))
  const paying = marked((context) =>
    context
      .commit(() => pay)
      .pipe(
        Effect.retry({ times: 2 }),
        Effect.catchAllDefect(() => confirm(context))
      )
  )
  assert.strictEqual((await stored(paying)).status, "succeeded")
  assert.strictEqual(payments, 1)
})

it("does not take the commits of parallel branches for nested ones", async () => {
  const [isWaiting, isInside, hasCommitted] = [1, 2, 3].map(() => Effect.unsafeMakeLatch())
  const writing = marked(({ commit }) => {
    // the first commit wakes the second branch, and still runs when that branch commits
    const first = commit(() => Effect.as(Effect.andThen(isInside!.open, hasCommitted!.await), 1))
    const second = commit(() => Effect.succeed(2))
    return Effect.all(
      [
        Effect.andThen(Effect.delay(isWaiting!.await, 1), first),
        isWaiting!.open.pipe(
          Effect.andThen(isInside!.await),
          Effect.andThen(second),
          Effect.ensuring(hasCommitted!.open)
        )
      ],
      { concurrency: 2 }
    )
  })
  assert.deepStrictEqual((await stored(writing)).value, [1, 2])
})

it("refuses a commit or a question inside a commit", async () => {
  for (const inner of [confirm, ({ commit }: HandlerContext) => commit(() => Effect.void)]) {
    const { calls } = await stored(marked((context) => context.commit(() => Effect.delay(inner(context), 1))))
    assert.include(calls[0]!.error?.message, "cannot be called inside a commit")
  }
})

it("interrupts a handler whose tool was made in an uninterruptible region", async () => {
  const waits = Effect.uninterruptible(tool({ name: "w", contract: contract.readOnly, handler: () => Effect.never }))
  const report = Effect.flatMap(waits, (one) => run(deadline(call(one), "20 millis"), { tools: [one] }))
  assert.isTrue((await Effect.runPromise(report)).drained)
})

it("still recognises a denial and a commit timeout under a span", async () => {
  const log = await openLog()
  const outcomeOf = async (one: Tool<string, {}>, id: string) => {
    const running = Effect.withSpan(run(call(one), { tools: [one], session: { id, log } }), "request")
    const { questions } = await Effect.runPromise(running)
    for (const question of questions) await deny(log, id, question.id)
    return (await Effect.runPromise(running)).calls[0]!.outcome
  }
  const slow = marked(({ commit }) => commit(() => Effect.sleep(100), { timeout: 10 }))
  assert.strictEqual(await outcomeOf(marked(confirm), "denied"), "Denied")
  assert.strictEqual(await outcomeOf(slow, "slow"), "Unknown")
})

const seconds = { "a defect": Cause.die("the rollback failed"), "another error": Cause.fail({ _tag: "Lost" }) }

for (const commit of ["atStart", "marked"] as const)
  it.each(Object.entries(seconds))(
    `reports an unknown change if %s follows a "nothing happened" error (${commit})`,
    async (_, second) => {
      const both = Effect.failCause(Cause.parallel(Cause.fail({ _tag: "SoldOut" }), second))
      const order = Effect.runSync(
        tool({
          name: "order",
          contract: { effect: "additive", commit, failure: { SoldOut: "nothing" } },
          retry: 2,
          handler: (_, context) => (commit === "marked" ? context.commit(() => both) : both)
        })
      )
      const { attempts, effects } = (await stored(order)).calls[0]!
      assert.deepStrictEqual([attempts, effects.map(({ state }) => state)], [1, ["unknown"]])
    }
  )
