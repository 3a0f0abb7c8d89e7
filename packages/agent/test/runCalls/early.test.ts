/**
 * `runCalls({ early: true })`, in virtual time. The model needs 600 ms for each call, and then 100 ms to end.
 */
import { assert, it } from "@effect/vitest"
import { AiTools } from "@toolscope/agent"
import { Authorize, Contract, Log, Plan, Session } from "@toolscope/core"
import { LanguageModel, type Response, type Toolkit } from "effect/ai"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { refusal } from "./mailroom.ts"
import { type Around, declare, makeShop, readIn, test } from "./shop.ts"

interface Play {
  readonly options?: AiTools.RunCallsOptions
  readonly request?: object
  readonly around?: Around
  readonly end?: "length" | "failure"
  /** Delivers the calls only at the end, as `@effect/ai-openai-compat` does, and may change their parameter. */
  readonly deliver?: (order: string) => string
  readonly id?: string
}

/** A call is a tool and its milliseconds, as in "read 100". A stopped handler needs 50 ms to end. */
const play = Effect.fnUntraced(function* (
  calls: ReadonlyArray<string>,
  { around = (run) => run, deliver, end, ...given }: Play = {}
) {
  const zero = yield* Clock.currentTimeMillis
  const now = Effect.map(Clock.currentTimeMillis, (time) => time - zero)
  const seen = { starts: [] as Array<number>, stops: [] as Array<number>, parts: [] as Array<Response.AnyPart> }
  const stop = Effect.delay(
    Effect.map(now, (time) => seen.stops.push(time)),
    50
  )
  const handler = Effect.fnUntraced(function* ({ order }: { order: string }, context: Toolkit.HandlerContext<any>) {
    seen.starts.push(yield* now)
    yield* context.preliminary("soon")
    yield* Effect.onInterrupt(Effect.sleep(Number(order)), () => stop)
    return order
  })
  const { handlers, toolkit } = makeShop(
    [declare("read", Contract.readOnly), handler],
    [declare("asked", Contract.readOnly, { needsApproval: () => true }), handler],
    [declare("write", Contract.irreversible), handler]
  )
  const made = calls.map((text, i) => ({
    id: given.id ?? `id${i}`,
    name: text.split(" ")[0]!,
    order: text.split(" ")[1]!
  }))
  const whole = made.map(({ order, ...call }) =>
    Effect.succeed({ type: "tool-call", ...call, params: { order: deliver?.(order) ?? order } })
  )
  const finish = { type: "finish", reason: end ?? "tool-calls", usage: { inputTokens: {}, outputTokens: {} } }
  const steps: ReadonlyArray<Effect.Effect<any, any>> = [
    ...made.flatMap(({ id, name, order }, i) => [
      Effect.succeed({ type: "tool-params-start", id, name }),
      Effect.delay<unknown, never, never>(
        deliver ? Effect.succeed({ type: "tool-params-delta", id, delta: JSON.stringify({ order }) }) : whole[i]!,
        600
      )
    ]),
    Effect.delay(Effect.succeed({ type: "text-start", id: "text" }), 100),
    ...(deliver ? whole : []),
    end === "failure" ? Effect.fail(refusal("lost").fail) : Effect.succeed(finish)
  ]
  const model = LanguageModel.make({
    generateText: () => Effect.die("only streams"),
    streamText: () => Stream.flatMap(Stream.fromIterable(steps), Stream.fromEffect)
  })
  const reply = LanguageModel.streamText({ prompt: "Go", toolkit, ...given.request }).pipe(
    AiTools.runCalls({ early: true, ...given.options }),
    Stream.runForEach((part) => Effect.sync(() => seen.parts.push(part))),
    Effect.provideServiceEffect(LanguageModel.LanguageModel, model),
    Effect.provide(handlers)
  )
  yield* Effect.ignore(around(reply) as Effect.Effect<unknown>)
  return { ...seen, endedAt: yield* now }
})

const inLog: Around = Effect.provide(Log.layerMemory)

for (const [when, how] of [
  ["at once", {}],
  ["only at the end", { deliver: String }]
] as const)
  it.effect(
    `runs five reads beside a model whose package delivers them ${when}`,
    test(function* () {
      const { endedAt, parts, starts } = yield* play(["read 3000", "read 1", "read 2", "read 3", "read 4"], how)
      assert.deepStrictEqual([starts, endedAt], [[600, 1_200, 1_800, 2_400, 3_000], 3_600])
      assert.deepStrictEqual(readIn(parts), ['"3000"', '"1"', '"2"', '"3"', '"4"'])
      assert.lengthOf(
        parts.filter((part) => part.type === "tool-result" && part.preliminary),
        5
      )
    })
  )

const waiting: ReadonlyArray<readonly [string, ReadonlyArray<string>, Play, starts: ReadonlyArray<number>]> = [
  ["behind a write", ["read 1", "write 1", "read 2"], {}, [600, 1_900, 1_900]],
  [
    "behind a stored write",
    ["read 1", "write 1", "read 2"],
    { around: (run) => inLog(AiTools.conversation("chat")(run)) },
    [600, 1_900, 1_900]
  ],
  ["behind an approval", ["read 1", "asked 1", "read 2"], {}, [600, 1_900]],
  ["with the id of another", ["read 1", "read 2"], { id: "0" }, [600, 1_300]],
  ["beyond the concurrency", ["read 1000", "read 2"], { request: { concurrency: 1 } }, [600, 1_600]],
  ["without the option", ["read 1"], { options: { early: undefined } }, [700]],
  ["under a plan", ["read 1"], { options: { plan: (all) => Plan.all(all.map(({ plan }) => plan)) } }, [700]],
  ["under a budget", ["read 1"], { options: { budget: { calls: 9 } } }, [700]],
  ["under Authorize", ["read 1"], { around: Effect.provide(Authorize.layer(() => "allow")) }, [700]],
  ["in a job", ["read 1"], { around: (run) => inLog(Session.resumable(run, "job")) }, [700]],
  ["that the application runs", ["read 1"], { request: { disableToolCallResolution: true } }, []]
]

for (const [which, calls, how, starts] of waiting)
  it.effect(
    `starts no read early ${which}`,
    test(function* () {
      assert.deepStrictEqual((yield* play(calls, how)).starts, starts)
    })
  )

for (const [what, how, at] of [
  ["a cut-off", { end: "length" }, 750],
  ["a failure", { end: "failure" }, 750],
  ["a stop during the response", { around: Effect.timeout(620) }, 670],
  ["a stop during the turn", { around: Effect.timeout(800) }, 850]
] as const)
  it.effect(
    `ends a read after ${what}, and awaits it`,
    test(function* () {
      const { endedAt, starts, stops } = yield* play(["read 3000"], how)
      assert.deepStrictEqual([starts, stops, endedAt], [[600], [at], at])
    })
  )

it.effect(
  "drops a read whose call arrives with other parameters",
  test(function* () {
    const { parts, starts } = yield* play(["read 1"], { deliver: () => "2" })
    assert.deepStrictEqual([starts, readIn(parts)], [[600, 700], ['"2"']])
  })
)
