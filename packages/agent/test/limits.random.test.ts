/**
 * Random trees of agents under random limits and stops. The ledgers of the service and the provider are the judges.
 */
import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import { RateLimit } from "@toolscope/node"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { scaled } from "../../../scripts/vitest/effort.ts"

/** A call of `search`, which has a rate limit, or of `note`, which has none. */
interface Request {
  readonly tool: string
  /** The tasks of the sub-agents around it, outermost first, such as `a0`. */
  readonly around: ReadonlyArray<string>
  readonly askedAt: number
  from: number
  until: number
}

const makeRandom = (seed: number) => {
  let state = seed * 2654435761
  return (below: number): number => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0
    return Math.floor((state / 2 ** 32) * below)
  }
}

const play = Effect.fnUntraced(function* (seed: number) {
  const random = makeRandom(seed)
  const clock = yield* Clock.Clock
  const start = clock.currentTimeMillisUnsafe()
  const now = () => clock.currentTimeMillisUnsafe() - start
  const limits = { concurrency: 1 + random(4), tools: { a: 1 + random(2), b: 1 + random(2) } }
  const [gap, modelGap, concurrency] = [20 + random(200), 1 + random(60), [1, 2, 99, 99][random(4)]!]
  const stopAt = random(3) === 0 ? random(1_000) : Infinity
  const requests: Array<Request> = []
  const modelTimes: Array<number> = []

  const service = (name: string) =>
    Tool.make(name, {
      parameters: Schema.Struct({ id: Schema.Int }),
      contract: name === "search" ? Contract.irreversible : Contract.readOnly,
      timeout: 301,
      handler: ({ id }) => {
        const millis = 1 + random(300)
        Object.assign(requests[id]!, { from: now(), until: now() + millis })
        return Effect.sleep(millis)
      }
    })
  const leaves = [RateLimit.tool(service("search"), { key: `search ${seed}`, limit: 1, window: gap }), service("note")]
  // the names repeat at each level, so the agents call themselves and each other
  const toolsAt = (level: number): Array<any> =>
    level === 3
      ? leaves
      : [...leaves, ...["a", "b"].map((name) => Agent.asTool(name, { description: "", tools: toolsAt(level + 1) }))]

  const model = ScriptedModel.layer(({ content }) => {
    modelTimes.push(now())
    if (content.at(-1)!.role === "tool") return "Done."
    const around = /task:([\w ]*)/
      .exec(JSON.stringify(content.at(-1)))![1]!
      .split(" ")
      .filter(Boolean)
    return Array.from({ length: around.length === 0 ? 5 : 1 + random(3) }, (_, i) => {
      const tool = ["search", "note", "search", "a", "b", "a"][random(around.length < 3 ? 6 : 3)]!
      if (tool.length === 1) return { call: tool, params: { task: `task:${[...around, tool + i].join(" ")}` } }
      const id = requests.push({ tool, around, askedAt: now(), from: Infinity, until: Infinity }) - 1
      return { call: tool, params: { id } }
    })
  })
  const limit = RateLimit.tool({ key: `model ${seed}`, limit: 1, window: modelGap })
  const options = {
    prompt: "task:",
    tools: toolsAt(0) as Array<never>,
    model: { limit },
    session: { limits },
    fanout: { concurrency }
  }
  const agent = Effect.asVoid(Effect.provide(Agent.run(options), model))
  const run: Effect.Effect<void, unknown> = random(2) === 0 ? agent : Session.run(agent, { id: "s", log: Log.memory() })
  const end = yield* Effect.timeoutOption(run, Math.min(stopAt, 120_000))
  assert.isTrue(end._tag === "Some" || stopAt < Infinity, "a deadlock")
  return { concurrency, gap, limits, modelGap, modelTimes, requests, stopAt }
})

const assertSpaced = (times: ReadonlyArray<number>, gap: number): void =>
  times.toSorted((a, b) => a - b).forEach((time, i, all) => assert.isAtLeast(time - (all[i - 1] ?? -Infinity), gap))

const seeds = Number(process.env["TOOLSCOPE_SEEDS"] ?? scaled(150))

// `TestClock` would run ahead of a stored program. The timers of this project are virtual too.
it.live.each(Array.from({ length: seeds }, (_, i) => i + 1))(
  "no limit is exceeded, nothing deadlocks, and no call waits while its limits have room (seed %i)",
  (seed) =>
    Effect.gen(function* () {
      const { concurrency, gap, limits, modelGap, modelTimes, requests, stopAt } = yield* play(seed)
      const started = requests.filter(({ from }) => from < Infinity)
      const searches = started.filter(({ tool }) => tool === "search").map(({ from }) => from)
      assertSpaced(searches, gap)
      assertSpaced(modelTimes, modelGap)
      if (stopAt === Infinity) assert.lengthOf(started, requests.length)
      for (const { from } of started) assert.isAtMost(from, stopAt)

      const moments = requests.flatMap(({ askedAt, from, until }) => [askedAt, from, until, from + gap])
      for (const time of moments.filter((time) => time < stopAt)) {
        const running = started.filter(({ from, until }) => from <= time && time < until)
        assert.isAtMost(running.length, Math.min(limits.concurrency, concurrency))
        const outermost = [...new Set(running.flatMap(({ around }) => around.slice(0, 1)))]
        for (const [name, limit] of Object.entries(limits.tools))
          assert.isAtMost(outermost.filter((task) => task.startsWith(name)).length, limit)
        // under a small `concurrency`, sub-agents hold permits that the service cannot see
        if (running.length === limits.concurrency || concurrency < 99) continue
        const isUsedUp = searches.some((at) => at <= time && time < at + gap)
        const waiting = requests.filter(({ askedAt, from }) => askedAt <= time && time < from)
        assert.deepStrictEqual(
          waiting.filter(({ tool }) => tool === "note" || !isUsedUp),
          [],
          `at ${time}`
        )
      }
    })
)
