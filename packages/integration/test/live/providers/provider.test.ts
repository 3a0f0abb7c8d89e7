/**
 * An agent against a server that speaks the chat completions protocol, driven by the provider package of Effect. The server is
 * busy, cuts answers off, repeats ids and writes broken arguments.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import type { LanguageModel } from "effect/ai"
import { scaled } from "../../../../../scripts/vitest/effort.ts"
import { prng } from "../../../../core/test/support.ts"
import { type Answer, type Message, models, type Request, serve } from "../../providers/completions.ts"

type Fate = "runs" | "broken" | "cut off"

interface Sent {
  readonly n: number
  readonly fate: Fate
}

/** Runs one conversation and returns its faults. */
const conversation = (seed: number, modelAt: (url: string) => Layer.Layer<LanguageModel.LanguageModel>) =>
  Effect.gen(function* () {
    const random = prng(seed)
    const ran: Array<number> = []
    const sent: Array<ReadonlyArray<Sent>> = []
    const faults: Array<string> = []
    let n = 0
    let faultsInARow = 0

    const write = (isCutOff: boolean): Answer => {
      const turn: Array<Sent> = []
      const count = 1 + random.int(4)
      const hasHalf = random.int(isCutOff ? 2 : 8) === 0
      const calls = Array.from({ length: count }, (_, i) => {
        const text = JSON.stringify({ n: ++n, note: 'a "quoted" note', toolscope_policy: null })
        const isHalf = hasHalf && i === count - 1
        const isBroken = !isHalf && !isCutOff && random.int(4) === 0
        turn.push({ n, fate: isHalf || isCutOff ? "cut off" : isBroken ? "broken" : "runs" })
        // a quote without its backslash, or a text that was cut off
        const written = isBroken ? text.replace('\\"', '"') : isHalf ? text.slice(0, 5 + random.int(10)) : text
        return { id: random.pick(["call_0", "call_0", "call_1", ""]), name: "act", arguments: written }
      })
      sent.push(turn)
      return { calls, pieces: 1 + random.int(12), ...(isCutOff ? { finish: "length" as const } : {}) }
    }

    const answer = ({ messages }: Request): Answer => {
      faults.push(...check(messages, sent, ran))
      if (faultsInARow < 2 && random.int(3) === 0) {
        faultsInARow++
        if (random.int(3) > 0) return { status: random.pick([429, 500]), headers: { "retry-after": "0" } }
        return {
          calls: [{ id: "x", name: "act", arguments: '{"n":-1,"note":"","toolscope_policy":null}' }],
          isBroken: true
        }
      }
      faultsInARow = 0
      return sent.length > random.int(6) ? { text: "Done." } : write(random.int(5) === 0)
    }

    const Act = Tool.make("act", {
      parameters: Schema.Struct({ n: Schema.Int, note: Schema.String }),
      success: Schema.String,
      contract: Contract.irreversible,
      handler: ({ n }) => Effect.sync(() => `did ${String(ran.push(n) && n)}`)
    })
    const url = yield* serve(answer)
    const end = yield* Effect.provide(Agent.run({ prompt: "Act", tools: [Act], model: { retries: 4 } }), modelAt(url))
    if (end._tag !== "Answered") faults.push(`ended as ${end._tag}${"error" in end ? `: ${end.error.message}` : ""}`)
    return faults.map((fault) => `seed ${seed}: ${fault}`)
  }).pipe(Effect.scoped)

/** Every call has one result, and the result is true. */
const check = (
  messages: ReadonlyArray<Message>,
  sent: ReadonlyArray<ReadonlyArray<Sent>>,
  ran: ReadonlyArray<number>
): ReadonlyArray<string> => {
  const faults: Array<string> = []
  const answers = messages.filter(({ role }) => role === "assistant")
  if (answers.length !== sent.length) return [`${sent.length} answers were sent, the history has ${answers.length}`]
  const ids = answers.flatMap(({ tool_calls = [] }) => tool_calls.map(({ id }) => id))
  if (new Set(ids).size !== ids.length) faults.push(`ids are repeated: ${ids.join(" ")}`)
  const results = messages.filter(({ role }) => role === "tool")
  if (results.map(({ tool_call_id }) => tool_call_id).join(" ") !== ids.join(" "))
    faults.push("a result is missing, or one too many")
  const calls = answers.flatMap(({ tool_calls = [] }) => tool_calls)
  sent.flat().forEach(({ fate, n }, i) => {
    const text = results[i]?.content ?? ""
    const times = ran.filter((one) => one === n).length
    const isTrue =
      fate === "runs"
        ? times === 1 && text === `did ${n}`
        : times === 0 && text.includes(fate === "broken" ? "not JSON" : fate)
    if (!isTrue) faults.push(`call ${n} (${fate}) ran ${times} times, and the model reads ${text}`)
    const args: unknown = JSON.parse(calls[i]?.function.arguments ?? "null")
    if (typeof args !== "object" || args === null) faults.push(`the arguments of call ${n} are not an object`)
  })
  if (ran.includes(-1)) faults.push("a call of an interrupted answer ran")
  return faults
}

const modelAt = models["@effect/ai-openai-compat"]

describe("an agent with a real provider package", () => {
  for (const [name, model] of Object.entries(models)) {
    it.live(`gives the model one true result for every call, in random conversations (${name})`, () =>
      Effect.gen(function* () {
        const first = Number(process.env.SEED ?? Date.now() % 1_000_000)
        const seeds = Array.from({ length: process.env.SEED === undefined ? scaled(200) : 1 }, (_, i) => first + i)
        const faults = yield* Effect.forEach(seeds, (seed) => conversation(seed, model), { concurrency: 100 })
        assert.deepStrictEqual(faults.flat().slice(0, 10), [])
      })
    )
  }

  for (const [name, modelAt] of Object.entries(models))
    it.live(`runs the other calls beside one that ends too early (${name})`, () =>
      Effect.gen(function* () {
        const ran: Array<string> = []
        const Pay = Tool.make("pay", {
          parameters: Schema.Struct({ to: Schema.String }),
          contract: Contract.irreversible,
          handler: ({ to }) => Effect.sync(() => void ran.push(to))
        })
        const pay = (id: string, text: string) => ({ id, name: "pay", arguments: text })
        const texts = ['{"to":"Ann', '{"to":"Bob","toolscope_policy":null}', '{"to":"Cy",}']
        const url = yield* serve((_, count) =>
          count === 1 ? { calls: texts.map((text, i) => pay(`c${i}`, text)) } : { text: "Done." }
        )
        const repair = ({ text }: Agent.BrokenArguments) => ({ to: `${text.slice(7, 9)} (repaired)` })
        const end = yield* Effect.provide(Agent.run({ prompt: "Pay", tools: [Pay], repair }), modelAt(url))
        assert.strictEqual(end._tag, "Answered")
        // the provider says that the answer was complete, so half a call may be repaired
        assert.deepStrictEqual(ran, ["An (repaired)", "Bob", "Cy (repaired)"])
      })
    )

  for (const [name, modelAt] of Object.entries(models))
    it.live(`does not ask a busy provider earlier than it said, whatever its status (${name})`, () =>
      Effect.gen(function* () {
        const ask = (status: number) =>
          Effect.gen(function* () {
            const times: Array<number> = []
            const url = yield* serve((_, count) => {
              times.push(performance.now())
              return count === 1 ? { status, headers: { "retry-after": "2" } } : { text: "Hello." }
            })
            const end = yield* Effect.provide(Agent.run({ prompt: "Hello?", tools: [] }), modelAt(url))
            assert.strictEqual(end._tag, "Answered")
            assert.isAtLeast(times[1]! - times[0]!, 1_990)
          })
        yield* Effect.all([429, 503, 529].map(ask), { concurrency: "unbounded" })
      })
    )
})

describe("the size of a request", () => {
  const sizes = (count: number, declares: Agent.Options<[]>["declares"] = {}) =>
    Effect.gen(function* () {
      const tools = Array.from({ length: count }, (_, i) =>
        Tool.make(`tool_${i}`, {
          parameters: Schema.Struct({ text: Schema.String }),
          contract: Contract.readOnly,
          handler: () => Effect.void
        })
      )
      let request: Request | undefined
      const url = yield* serve((received) => {
        request = received
        return { text: "Done." }
      })
      yield* Effect.provide(Agent.run({ prompt: "go", tools, declares }), modelAt(url))
      const length = (shown: unknown) => (shown === undefined ? 0 : JSON.stringify(shown).length)
      return {
        all: length(request!.tools),
        fanout: length(request!.tools?.find((tool) => tool.function.name === "fanout"))
      }
    })

  it.live("grows by less than 2,850 characters for fanout, and by 116 for the policy of each tool", () =>
    Effect.gen(function* () {
      const policies: Array<number> = []
      for (const count of [1, 2, 16]) {
        const full = yield* sizes(count, { policies: true, fullSchema: true })
        assert.isBelow(full.fanout, 2_850)
        const without = yield* sizes(count, { fullSchema: true })
        policies.push(full.all - without.all)
      }
      const [first, two, sixteen] = policies as [number, number, number]
      assert.isBelow(first, 320)
      assert.deepStrictEqual([two - first, sixteen - first], [116, 15 * 116])
    })
  )
})
