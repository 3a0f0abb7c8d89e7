/**
 * The calls of a turn run as one fan-out under the plan of the application, and each gets one result. These tests use the real `ai`
 * package.
 */
import { assert, describe, it } from "@effect/vitest"
import { contextOf, toolscope, ToolCallError, type Turn } from "@toolscope/ai-sdk"
import { advisory, all, atomic, firstSuccess, quorum } from "@toolscope/promise"
import { dynamicTool, jsonSchema, tool, ToolLoopAgent } from "ai"
import { setTimeout as sleep } from "node:timers/promises"
import * as z from "zod"
import { both, generate, modelOf, said, stream, toldIn } from "./support.ts"

const nothing = z.object({})
const answers = (value: string, millis = 0) =>
  tool({
    inputSchema: nothing,
    execute: async (_input, { abortSignal }) => {
      await sleep(millis, undefined, abortSignal === undefined ? {} : { signal: abortSignal })
      return value
    }
  })
const fails = (message: string, millis = 0) =>
  tool({
    inputSchema: nothing,
    execute: async (): Promise<string> => {
      await sleep(millis)
      throw new Error(message)
    }
  })

/** Collects the turns that `onReport` gets. */
const collect = () => {
  const turns: Array<Turn> = []
  return { turns, onReport: (turn: Turn) => void turns.push(turn) }
}
const outcomes = ({ calls }: Turn) => calls.map(({ id, outcome }) => `${id} ${outcome}`)

for (const [name, run] of both) {
  describe(name, () => {
    it("gives each call of a turn one result, in the order of the model", async () => {
      const tools = {
        good: answers("yes", 20),
        bad: fails("no"),
        strange: tool({ inputSchema: nothing, outputSchema: z.number(), execute: async () => "seven" as never })
      }
      const { onReport, turns } = collect()
      const readOnly = { good: "readOnly", bad: "readOnly", strange: "readOnly" } as const
      await using ts = await toolscope(tools, { contracts: readOnly, onReport })
      const { model, shown } = modelOf([said("1", "good"), said("2", "bad"), said("3", "strange"), said("4", "absent")])
      const { error, results } = await run({ model, tools: ts.tools })
      assert.isUndefined(error)
      assert.deepStrictEqual(results["1"], ["yes"])
      assert.deepStrictEqual(results["2"], ["no"])
      assert.deepStrictEqual(results["3"], ["malformed result: Invalid input: expected number, received string"])
      assert.deepStrictEqual(
        toldIn(shown[1]!)
          .map(([id]) => id)
          .sort(),
        ["1", "2", "3", "4"]
      )
      assert.deepStrictEqual(turns.map(outcomes), [["1 Succeeded", "2 Failed", "3 Failed"]])
      assert.strictEqual(turns[0]!.report!.status, "succeeded")
    })

    it("runs the calls under the plan of the application", async () => {
      const tools = { a: answers("A"), b: answers("B", 20), c: answers("C", 5_000) }
      const { onReport, turns } = collect()
      const seen: Array<unknown> = []
      await using ts = await toolscope(tools, {
        contracts: { a: "readOnly", b: "readOnly", c: "readOnly" },
        onReport,
        plan: (calls) => {
          seen.push(calls.map(({ id, input, tool }) => ({ id, input, tool })))
          return quorum(
            2,
            calls.map(({ plan }) => plan)
          )
        }
      })
      const { model } = modelOf([said("1", "a"), said("2", "b"), said("3", "c")])
      const { results } = await run({ model, tools: ts.tools })
      assert.deepStrictEqual(results, {
        1: ["A"],
        2: ["B"],
        3: ["Stopped: 2 of 3 succeeded. Nothing was changed."]
      })
      assert.deepStrictEqual(seen, [
        [
          { id: "1", input: {}, tool: "a" },
          { id: "2", input: {}, tool: "b" },
          { id: "3", input: {}, tool: "c" }
        ]
      ])
      assert.deepStrictEqual(turns.map(outcomes), [["1 Succeeded", "2 Succeeded", "3 Cancelled"]])
      assert.deepStrictEqual(
        turns[0]!.calls.map(({ path }) => path),
        ["/0", "/1", "/2"]
      )
    })

    it("reports a stopped call without a contract as unknown, with its key", async () => {
      const tools = { mail: answers("sent", 5_000), check: fails("no such address", 10) }
      await using ts = await toolscope(tools, {
        contracts: { check: "readOnly" },
        id: "chat-1",
        plan: (calls) => all(calls.map(({ plan }) => plan))
      })
      const { model } = modelOf([said("m", "mail"), said("c", "check")])
      const { results } = await run({ model, tools: ts.tools })
      assert.deepStrictEqual(results["c"], ["no such address"])
      assert.match(
        String(results["m"]),
        /^Outcome unknown: an essential call failed. It may have happened. A repeat needs the user's consent, so tell them.$/
      )
    })

    it("tells the model what a tool has thrown, even if that is not an Error", async () => {
      const throws = (error: unknown) =>
        tool({
          inputSchema: nothing,
          execute: async (): Promise<string> => {
            throw error
          }
        })
      const tools = { row: throws({ message: "no row", code: 116 }), http: throws({ status: 404 }) }
      await using ts = await toolscope(tools, { contracts: { row: "readOnly", http: "readOnly" } })
      const { results } = await run({ model: modelOf([said("row"), said("http")]).model, tools: ts.tools })
      assert.deepStrictEqual(results, { row: ['{"message":"no row","code":116}'], http: ['{"status":404}'] })
    })

    it("undoes the effects of a failed plan, and does not report them as a success", async () => {
      const rooms = new Set<string>()
      const tools = {
        book: tool({
          inputSchema: nothing,
          execute: async (_input, options) => rooms.add(contextOf(options)!.idempotencyKey).size
        }),
        train: fails("no train", 30)
      }
      await using ts = await toolscope(tools, {
        contracts: {
          book: { effect: "additive", compensate: ({ key }) => rooms.delete(key.replace(/#0$/, "")) },
          train: "readOnly"
        },
        plan: (calls) => atomic(all(calls.map(({ plan }) => plan)))
      })
      const { model } = modelOf([said("b", "book"), said("t", "train")])
      const { results } = await run({ model, tools: ts.tools })
      assert.deepStrictEqual(results, {
        b: ["Succeeded, but was undone, because the rest of its plan failed or did not need it."],
        t: ["no train"]
      })
      assert.strictEqual(rooms.size, 0)
    })

    it("gives an undo the entries of a Set or a Map in the parameters", async () => {
      const undone: Array<unknown> = []
      const inputSchema = z.object({
        seats: z.array(z.string()).transform((seats) => new Set(seats)),
        meals: z.record(z.string(), z.number()).transform((meals) => new Map(Object.entries(meals)))
      })
      const tools = { hold: tool({ inputSchema, execute: async () => "held" }), train: fails("no train", 30) }
      await using ts = await toolscope(tools, {
        contracts: { hold: { effect: "additive", compensate: ({ params }) => undone.push(params) }, train: "readOnly" },
        plan: (calls) => atomic(all(calls.map(({ plan }) => plan)))
      })
      const { model } = modelOf([said("h", "hold", { seats: ["1A"], meals: { fish: 2 } }), said("t", "train")])
      await run({ model, tools: ts.tools })
      assert.deepStrictEqual(undone, [{ seats: ["1A"], meals: [["fish", 2]] }])
    })

    it("starts no call that the plan does not include, and tells the model", async () => {
      const tools = { a: answers("A"), b: answers("B") }
      await using ts = await toolscope(tools, { plan: ([first]) => first!.plan })
      const { model } = modelOf([said("1", "a"), said("2", "b")])
      const { results } = await run({ model, tools: ts.tools })
      assert.deepStrictEqual(results, { 1: ["A"], 2: ["Not run: the application left this call out of its plan."] })
    })

    it("starts nothing if the plan is refused or cannot be made, and tells the model why", async () => {
      const tools = { pay: answers("paid") }
      const { onReport, turns } = collect()
      const plans = [
        (calls: ReadonlyArray<any>) => firstSuccess(calls.map(({ plan }) => plan)),
        ([call]: ReadonlyArray<any>) => all([call.plan, call.plan]),
        () => {
          throw new Error("nobody knows")
        }
      ]
      const told: Array<unknown> = []
      for (const plan of plans) {
        await using ts = await toolscope(tools, { plan, onReport })
        const { model } = modelOf([said("1", "pay"), said("2", "pay")])
        const { results } = await run({ model, tools: ts.tools })
        told.push(results["1"]![0])
      }
      assert.match(told[0] as string, /^Not run: the plan was refused: .*"pay"/)
      assert.strictEqual(told[1], "Not run: the plan of the application includes pay (1) twice.")
      assert.strictEqual(told[2], "Not run: nobody knows.")
      assert.deepStrictEqual(
        turns.map(({ refusal }) => refusal instanceof Error),
        [true, true, true]
      )
      assert.deepStrictEqual(
        turns.flatMap(outcomes),
        Array.from({ length: 3 }, () => ["1 Skipped", "2 Skipped"]).flat()
      )
    })

    it("retries a call if its contract allows it", async () => {
      let tries = 0
      const tools = {
        shaky: tool({
          inputSchema: nothing,
          execute: async (_input, options) => {
            tries++
            if (tries === 1) throw new Error("not yet")
            return `at attempt ${contextOf(options)!.attempt}`
          }
        })
      }
      await using ts = await toolscope(tools, { contracts: { shaky: "readOnly" }, settings: { shaky: { retry: 1 } } })
      const { model } = modelOf([said("1", "shaky")])
      assert.deepStrictEqual((await run({ model, tools: ts.tools })).results, { 1: ["at attempt 2"] })
    })

    it("passes on the preliminary values of a streaming tool", async () => {
      const tools = {
        weather: tool({
          inputSchema: nothing,
          async *execute() {
            yield "looking"
            await sleep(5)
            yield "rain"
          }
        })
      }
      await using ts = await toolscope(tools, { contracts: { weather: "readOnly" } })
      const { model } = modelOf([said("1", "weather")])
      const { parts, results } = await run({ model, tools: ts.tools })
      assert.deepStrictEqual(results, { 1: ["rain"] })
      if (run === stream) {
        const results = parts.filter(({ type }) => type === "tool-result")
        assert.deepStrictEqual(
          results.map(({ output, preliminary }) => [output, preliminary === true]),
          [
            ["looking", true],
            ["rain", true],
            ["rain", false]
          ]
        )
      }
    })

    it("runs all turns within one budget", async () => {
      const tools = { a: answers("A") }
      const { onReport, turns } = collect()
      await using ts = await toolscope(tools, { contracts: { a: "readOnly" }, budget: { calls: 3 }, onReport })
      const { model, shown } = modelOf(
        [said("1", "a"), said("2", "a")],
        [said("3", "a"), said("4", "a")],
        [said("5", "a")]
      )
      await run({ model, tools: ts.tools })
      const told = Object.fromEntries(toldIn(shown[3]!))
      assert.deepStrictEqual([told["1"], told["2"]], ['text: "A"', 'text: "A"'])
      assert.strictEqual(told["3"], 'text: "A"')
      assert.match(told["4"]!, /Not started: budget exceeded \(.*3 of 3/)
      assert.strictEqual(told["5"], told["4"])
      assert.deepStrictEqual(
        turns.map(({ number }) => number),
        [1, 2, 3]
      )
      assert.deepStrictEqual(ts.usage().calls, { limit: 3, used: 3, reserved: 0 })
    })

    it("leaves out a call that keeps failing, and runs the others", async () => {
      const tools = { a: answers("A"), bad: fails("no") }
      await using ts = await toolscope(tools, { contracts: { a: "readOnly", bad: "readOnly" }, loop: 2 })
      const { model, shown } = modelOf([said("1", "bad")], [said("2", "bad")], [said("3", "bad"), said("4", "a")])
      await run({ model, tools: ts.tools })
      const told = Object.fromEntries(toldIn(shown[3]!))
      assert.match(told["3"]!, /Not run: it has already failed 2 times in the same way .*Do something else/)
      assert.strictEqual(told["4"], 'text: "A"')
    })

    it("starts no call of the application's plan if one keeps failing, because the others may depend on it", async () => {
      await using ts = await toolscope(
        { a: answers("A"), bad: fails("no") },
        {
          contracts: { a: "readOnly", bad: "readOnly" },
          loop: 1,
          plan: (calls) => atomic(all(calls.map(({ plan }) => plan)))
        }
      )
      const { model, shown } = modelOf([said("1", "bad")], [said("2", "bad"), said("3", "a")])
      await run({ model, tools: ts.tools })
      const told = Object.fromEntries(toldIn(shown[2]!))
      assert.match(told["2"]!, /Not run: it has already failed .*Do something else/)
      assert.match(told["3"]!, /Not run: another call of its turn keeps failing/)
    })

    it("undoes an atomic plan if a call asks and nobody can answer", async () => {
      const rooms = new Set<string>()
      const book = tool({
        inputSchema: nothing,
        execute: async (_, options) => {
          const { ask, commit } = contextOf(options)!
          await commit((key) => rooms.add(key).size)
          return ask({ prompt: "Keep it?", schema: z.boolean() })
        }
      })
      await using ts = await toolscope(
        { book },
        {
          contracts: { book: { effect: "additive", commit: "marked", compensate: ({ key }) => rooms.delete(key) } },
          plan: (calls) => atomic(all(calls.map(({ plan }) => plan)))
        }
      )
      const { model, shown } = modelOf([said("1", "book")])
      await run({ model, tools: ts.tools })
      assert.match(Object.fromEntries(toldIn(shown[1]!))["1"]!, /nobody can answer here. Nothing of it remains/)
      assert.isEmpty(rooms)
    })

    it("calls the methods of a tool on the tool", async () => {
      class Weather {
        readonly inputSchema = nothing
        unit = "C"
        needsApproval() {
          return this.unit !== "C"
        }
        execute() {
          return `20 ${this.unit}`
        }
      }
      await using ts = await toolscope({ weather: new Weather() })
      const { model, shown } = modelOf([said("1", "weather")])
      await run({ model, tools: ts.tools })
      assert.strictEqual(Object.fromEntries(toldIn(shown[1]!))["1"], 'text: "20 C"')
    })

    it("leaves tools alone that run in the client or at the provider", async () => {
      const tools = {
        a: answers("A"),
        client: tool({ inputSchema: nothing, outputSchema: z.string() }),
        provider: tool({
          type: "provider",
          id: "mock.provider",
          isProviderExecuted: true,
          args: {},
          inputSchema: nothing,
          outputSchema: z.string()
        } as never)
      }
      const { onReport, turns } = collect()
      await using ts = await toolscope(tools, { onReport })
      assert.strictEqual(ts.tools.client, tools.client)
      assert.strictEqual(ts.tools.provider, tools.provider)
      const { model } = modelOf([
        said("1", "a"),
        said("2", "client"),
        { id: "3", name: "provider", providerExecuted: true }
      ])
      const { results } = await run({ model, tools: ts.tools })
      assert.deepStrictEqual(results, { 1: ["A"] })
      assert.deepStrictEqual(turns.map(outcomes), [["1 Succeeded"]])
    })

    it("keeps a turn together if its calls start slowly", async () => {
      const tools = { a: answers("A"), b: answers("B") }
      const { onReport, turns } = collect()
      await using ts = await toolscope(tools, { onReport })
      const { model } = modelOf([said("1", "a"), said("2", "b")])
      await run({
        model,
        tools: ts.tools,
        onToolExecutionStart: ({ toolCall }: any) => (toolCall.toolCallId === "1" ? sleep(30) : undefined)
      })
      assert.deepStrictEqual(turns.map(outcomes), [["1 Succeeded", "2 Succeeded"]])
    })

    it("runs calls that the AI SDK holds back as a further fan-out", async () => {
      const tools = { a: answers("A"), b: answers("B") }
      const { onReport, turns } = collect()
      await using ts = await toolscope(tools, { onReport, gather: 20 })
      const { model } = modelOf([said("1", "a"), said("2", "b")])
      const { results } = await run({ model, tools: ts.tools, toolCallConcurrency: 1 })
      assert.deepStrictEqual(results, { 1: ["A"], 2: ["B"] })
      assert.deepStrictEqual(turns.map(outcomes), [["1 Succeeded"], ["2 Succeeded"]])
    })

    it("runs calls of a nested model as part of the call that asked it", async () => {
      const { onReport, turns } = collect()
      const inner = modelOf([said("i", "a")])
      const tools = {
        a: answers("A"),
        agent: tool({
          inputSchema: nothing,
          execute: async (): Promise<string> =>
            JSON.stringify((await run({ model: inner.model, tools: ts.tools })).results)
        })
      }
      const ts: { readonly tools: typeof tools } & AsyncDisposable = await toolscope(tools, {
        onReport,
        contracts: { a: "readOnly", agent: "readOnly" }
      })
      const { model } = modelOf([said("o", "agent")])
      assert.deepStrictEqual((await run({ model, tools: ts.tools })).results, { o: ['{"i":["A"]}'] })
      assert.deepStrictEqual(
        turns.map((turn) => [turn.inside, ...outcomes(turn)]),
        [
          ["o", "i Succeeded"],
          [undefined, "o Succeeded"]
        ]
      )
      await ts[Symbol.asyncDispose]()
    })

    it("runs a second turn after the one that is running", async () => {
      const tools = { slow: answers("A", 150) }
      await using ts = await toolscope(tools, { contracts: { slow: "readOnly" } })
      const first = run({ model: modelOf([said("1", "slow")]).model, tools: ts.tools })
      await sleep(40)
      const second = await run({ model: modelOf([said("2", "slow")]).model, tools: ts.tools })
      assert.deepStrictEqual(second.results, {
        2: ["A"]
      })
      assert.deepStrictEqual((await first).results, { 1: ["A"] })
    })
  })
}

it("works with agents of the AI SDK", async () => {
  const tools = { a: answers("A"), b: fails("no") }
  const turns: Array<Turn> = []
  await using ts = await toolscope(tools, { contracts: { b: "readOnly" }, onReport: (turn) => void turns.push(turn) })
  const { model, shown } = modelOf([said("1", "a"), said("2", "b")])
  const agent = new ToolLoopAgent({ model, tools: ts.tools })
  assert.strictEqual((await agent.generate({ prompt: "go" })).text, "the end")
  assert.deepStrictEqual(toldIn(shown[1]!), [
    ["1", 'text: "A"'],
    ["2", 'error-text: "no"']
  ])
  assert.deepStrictEqual(turns.map(outcomes), [["1 Succeeded", "2 Failed"]])
})

it("keeps the hooks, model output and context of a tool", async () => {
  const seen: Array<unknown> = []
  const tools = {
    a: tool({
      inputSchema: z.object({ n: z.number() }),
      contextSchema: z.object({ user: z.string() }),
      onInputAvailable: ({ input }) => void seen.push(input),
      execute: async ({ n }, { context, toolCallId }) => ({ n, user: context.user, toolCallId }),
      toModelOutput: ({ output }) => ({ type: "text", value: `${output.user} has ${output.n}` })
    })
  }
  await using ts = await toolscope(tools, { contracts: { a: "readOnly" } })
  const { model, shown } = modelOf([said("1", "a", { n: 3 })])
  const { results } = await generate({ model, tools: ts.tools, toolsContext: { a: { user: "Ada" } } })
  assert.deepStrictEqual(seen, [{ n: 3 }])
  assert.deepStrictEqual(results, { 1: [{ n: 3, user: "Ada", toolCallId: "1" }] })
  assert.deepStrictEqual(toldIn(shown[1]!), [["1", 'text: "Ada has 3"']])
})

it("does not wait for an advisory call after its grace", async () => {
  const tools = { a: answers("A"), rating: answers("five", 5_000) }
  await using ts = await toolscope(tools, {
    contracts: { a: "readOnly", rating: "readOnly" },
    plan: (calls) =>
      all(calls.map(({ plan, tool }) => (tool === "rating" ? advisory(plan, { grace: "20 millis" }) : plan)))
  })
  const { model } = modelOf([said("1", "a"), said("2", "rating")])
  const { results } = await generate({ model, tools: ts.tools })
  assert.deepStrictEqual(results, {
    1: ["A"],
    2: ["Stopped: the grace period of 20 ms at /1 elapsed. Nothing was changed."]
  })
})

it("returns an error with the outcome, the report and the original error", async () => {
  const thrown = new RangeError("too much")
  const tools = {
    bad: tool({
      inputSchema: nothing,
      execute: (): string => {
        throw thrown
      }
    })
  }
  await using ts = await toolscope(tools)
  const { model } = modelOf([said("1", "bad")])
  const { parts } = await generate({ model, tools: ts.tools })
  const { error } = parts.find(({ type }) => type === "tool-error")
  assert.instanceOf(error, ToolCallError)
  assert.strictEqual(error.cause, thrown)
  assert.strictEqual(error.outcome, "Failed")
  assert.deepInclude(error.report!.contract, { effect: "destructive", asserted: "default" })
  assert.strictEqual(error.message, "too much")
})

it("checks answers with the schema of any library, or with a function", async () => {
  const checked = (outputSchema: unknown, value: unknown) =>
    dynamicTool({ inputSchema: nothing, outputSchema, execute: async () => value } as never)
  const number = jsonSchema<number>(
    { type: "number" },
    {
      validate: (value) =>
        typeof value === "number" ? { success: true, value } : { success: false, error: new Error("no number") }
    }
  )
  const tools = {
    a: checked(number, "7"),
    b: checked(
      z.string().transform((s) => s.length),
      "seven"
    )
  }
  await using ts = await toolscope(tools, { contracts: { a: "readOnly", b: "readOnly" } })
  const { model } = modelOf([said("1", "a"), said("2", "b")])
  const { results } = await generate({ model, tools: ts.tools })
  assert.deepStrictEqual(results, { 1: ["malformed result: no number"], 2: ["seven"] })
})

it("passes on the fields that an outputSchema would strip", async () => {
  const page = { rows: [1, 2], nextPage: "p2" }
  const outputSchema = z.object({ rows: z.array(z.number()) })
  await using ts = await toolscope({ orders: tool({ inputSchema: nothing, outputSchema, execute: async () => page }) })
  const { model, shown } = modelOf([said("orders")])
  assert.deepStrictEqual((await generate({ model, tools: ts.tools })).results, { orders: [page] })
  assert.deepStrictEqual(shown[1]!.at(-1).content[0].output.value, page)
})

it.each([
  [{ resultLimits: { cal: 5 } }, 'unknown limit in resultLimits "cal"'],
  [{ resultLimits: { call: -5 } }, "resultLimits.call must be a number of characters, got -5"],
  [{ concurrency: 0 }, "concurrency must be a whole number of at least 1, got 0"],
  [{ timeout: "soon" }, "timeout must be a duration"],
  [{ drain: Infinity }, "drain must be finite"],
  [{ settings: { a: { streams: "yes" } } }, "settings.a.streams must be true or false"]
])("refuses %j at its start, as the other adapters do", async (options, why) => {
  assert.include(await toolscope({ a: answers("A") }, options as never).then(() => "accepted", String), why)
})

it("lists all wrong options at once", async () => {
  const wrong = {
    contracts: { a: "readonly", c: "readOnly" },
    settings: { a: { retries: 1 } },
    plan: 1,
    gather: -1,
    maxSteps: 1
  }
  const error = await toolscope({ a: answers("A") }, wrong as never).catch((error: unknown) => error)
  assert.instanceOf(error, TypeError)
  for (const part of [
    'option "maxSteps"',
    'contracts.a must be "readOnly"',
    'tool in contracts "c"',
    'setting of a "retries"',
    "plan must be a function",
    "gather must be a number"
  ]) {
    assert.include(error.message, part)
  }
  const late = await toolscope({ a: answers("A") }, { budget: { calls: -1 } }).catch((error: unknown) => error)
  assert.instanceOf(late, TypeError)
})
