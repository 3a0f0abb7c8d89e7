/**
 * Approvals of the AI SDK: each one starts the call that it names, and only once.
 */
import { assert, describe, it } from "@effect/vitest"
import { toolscope, type Claim } from "@toolscope/ai-sdk"
import { all, atomic } from "@toolscope/promise"
import { tool, type ModelMessage } from "ai"
import { setTimeout as sleep } from "node:timers/promises"
import * as z from "zod"
import { both, modelOf, said, toldIn } from "./support.ts"

/** The tool itself requires an approval. */
const asking = { needsApproval: true }

const world = () => {
  const sent: Array<string> = []
  const tools = {
    send: tool({
      inputSchema: z.object({ to: z.string() }),
      ...asking,
      execute: async ({ to }) => {
        await sleep(10)
        return `mail ${sent.push(to)}`
      }
    }),
    look: tool({ inputSchema: z.object({}), execute: async () => "seen" })
  }
  return { sent, tools }
}
const contracts = { look: "readOnly" } as const
const asks = [
  said("1", "send", { to: "Ada" }),
  said("2", "send", { to: "Bob" }),
  said("3", "send", { to: "Eve" }),
  said("4", "look")
]

/** The messages so far, with replies to their questions, by the ids of the calls. */
const replied = (
  messages: ReadonlyArray<ModelMessage>,
  replies: { readonly [call: string]: boolean }
): Array<ModelMessage> => {
  const requests = messages.flatMap(({ content }) =>
    Array.isArray(content) ? content.filter((part) => part.type === "tool-approval-request") : []
  )
  const content = requests.flatMap(({ approvalId, toolCallId }) => {
    const approved = replies[toolCallId]
    return approved === undefined ? [] : [{ type: "tool-approval-response" as const, approvalId, approved }]
  })
  return [{ role: "user", content: "go" }, ...messages, { role: "tool", content }]
}

/** Claims approvals as a database would, but throws the second time it is asked. */
const failingOnce = (): Claim => {
  const claimed = new Set<string>()
  let asked = 0
  return (id) => {
    if (++asked === 2) throw new Error("connection reset")
    return Promise.resolve(claimed.size !== claimed.add(id).size)
  }
}

for (const [name, run] of both) {
  describe(name, () => {
    it("runs approved calls, and tells the model about refused ones", async () => {
      const { sent, tools } = world()
      await using ts = await toolscope(tools, { contracts })
      const asked = await run({ model: modelOf(asks).model, tools: ts.tools })
      assert.deepStrictEqual(asked.results, { 4: ["seen"] })
      assert.deepStrictEqual(sent, [])
      const { model, shown } = modelOf("done")
      const messages = replied(asked.messages, { 1: true, 2: false, 3: true })
      await run({ model, tools: ts.tools, messages })
      assert.deepStrictEqual(sent, ["Ada", "Eve"])
      assert.deepStrictEqual(Object.fromEntries(toldIn(shown[0]!)), {
        1: 'text: "mail 1"',
        2: "execution-denied: undefined",
        3: 'text: "mail 2"',
        4: 'text: "seen"'
      })
    })

    it("runs a call once even if its approval is sent twice, and returns the same result both times", async () => {
      const { sent, tools } = world()
      await using first = await toolscope(tools, { contracts })
      const asked = await run({ model: modelOf(asks).model, tools: first.tools })
      const messages = replied(asked.messages, { 1: true, 2: false, 3: true })
      const shown = await Promise.all(
        [0, 1, 2].map(async () => {
          await using ts = await toolscope(tools, { contracts })
          const { model, shown } = modelOf("done")
          await run({ model, tools: ts.tools, messages })
          return Object.fromEntries(toldIn(shown[0]!))
        })
      )
      assert.deepStrictEqual(sent, ["Ada", "Eve"])
      assert.deepStrictEqual(shown[1], shown[0])
      assert.deepStrictEqual(shown[2], shown[0])
    })

    it("keeps the result of an approved call until the others are answered", async () => {
      const { sent, tools } = world()
      await using ts = await toolscope(tools, { contracts })
      const asked = await run({ model: modelOf(asks).model, tools: ts.tools })
      // the AI SDK runs the approved calls, but then cannot continue, because two calls have no result
      const partly = await run({
        model: modelOf("done").model,
        tools: ts.tools,
        messages: replied(asked.messages, { 1: true })
      })
      assert.match(String(partly.error), /Tool result/)
      assert.deepStrictEqual(sent, ["Ada"])
      const { model, shown } = modelOf("done")
      await run({ model, tools: ts.tools, messages: replied(asked.messages, { 1: true, 2: true, 3: false }) })
      assert.deepStrictEqual(sent, ["Ada", "Bob"])
      assert.deepStrictEqual(Object.fromEntries(toldIn(shown[0]!))[1], 'text: "mail 1"')
    })

    it("does not use an approval that another process has claimed", async () => {
      const { sent, tools } = world()
      const claimed = new Set<string>(["taken"])
      const claim: Claim = async (id) => {
        await sleep(1)
        return claimed.size !== claimed.add(id).size && claimed.size < 3
      }
      await using ts = await toolscope(tools, { contracts, claim })
      const asked = await run({ model: modelOf(asks).model, tools: ts.tools })
      const { model, shown } = modelOf("done")
      await run({ model, tools: ts.tools, messages: replied(asked.messages, { 1: true, 2: false, 3: true }) })
      assert.deepStrictEqual(sent, ["Ada"])
      assert.include(Object.fromEntries(toldIn(shown[0]!))[3], "Not run: its approval has already been used elsewhere")
    })

    it("does not show the model why claim failed", async () => {
      const { sent, tools } = world()
      const claim: Claim = () => Promise.reject(new Error("cannot reach postgres://app:hunter2@db"))
      await using ts = await toolscope(tools, { contracts, claim })
      const asked = await run({ model: modelOf(asks).model, tools: ts.tools })
      const { model, shown } = modelOf("done")
      await run({ model, tools: ts.tools, messages: replied(asked.messages, { 1: true, 2: false, 3: true }) })
      assert.deepStrictEqual(sent, [])
      assert.include(Object.fromEntries(toldIn(shown[0]!))[1], "an approval could not be checked")
      assert.notInclude(JSON.stringify(shown), "hunter2")
    })

    it("skips only the call whose claim failed, and runs that call when its approval is resent", async () => {
      const { sent, tools } = world()
      await using ts = await toolscope(tools, { contracts, claim: failingOnce() })
      const asked = await run({ model: modelOf(asks).model, tools: ts.tools })
      const messages = replied(asked.messages, { 1: true, 2: true, 3: true })
      const { model, shown } = modelOf("done")
      await run({ model, tools: ts.tools, messages })
      assert.deepStrictEqual(sent, ["Ada", "Eve"])
      assert.include(Object.fromEntries(toldIn(shown[0]!))[2], "Not run: an approval could not be checked")
      await run({ model: modelOf("done").model, tools: ts.tools, messages })
      assert.deepStrictEqual(sent, ["Ada", "Eve", "Bob"])
    })

    it("starts no call of a plan if one claim fails, then runs each call once when the approvals are resent", async () => {
      const { sent, tools } = world()
      const claim = failingOnce()
      await using first = await toolscope(tools, { contracts })
      const asked = await run({ model: modelOf(asks).model, tools: first.tools })
      const messages = replied(asked.messages, { 1: true, 2: true, 3: true })
      const reply = async () => {
        await using ts = await toolscope(tools, {
          contracts: { send: { effect: "additive", compensate: () => {} } },
          claim,
          plan: (calls) => atomic(all(calls.map(({ plan }) => plan)))
        })
        await run({ model: modelOf("done").model, tools: ts.tools, messages })
      }
      await reply()
      assert.deepStrictEqual(sent, [])
      await Promise.all([reply(), reply()])
      assert.sameMembers(sent, ["Ada", "Bob", "Eve"])
    })

    it("ends an aborted request even if claim never answers", async () => {
      const { sent, tools } = world()
      const request = new AbortController()
      const claim: Claim = () => {
        request.abort()
        return new Promise(() => {})
      }
      await using ts = await toolscope(tools, { contracts, claim })
      const asked = await run({ model: modelOf(asks.slice(0, 1)).model, tools: ts.tools })
      const messages = replied(asked.messages, { 1: true })
      await run({ model: modelOf("done").model, tools: ts.tools, messages, abortSignal: request.signal })
      await ts.drained()
      assert.deepStrictEqual(sent, [])
    })

    it("ends an aborted request that repeats the approval of a running call, and reports that call as unknown", async () => {
      const outcomes: Array<string> = []
      // the call runs until the second request has ended
      const repeat = async (): Promise<string> => {
        const request = new AbortController()
        const claim = () => {
          request.abort()
          return false
        }
        await using ts = await toolscope(tools, { claim, onReport: ({ calls }) => outcomes.push(calls[0]!.outcome) })
        await run({ model: modelOf("done").model, tools: ts.tools, messages, abortSignal: request.signal })
        return "sent"
      }
      const tools = { send: tool({ inputSchema: z.object({}), ...asking, execute: repeat }) }
      await using first = await toolscope(tools, { onReport: ({ calls }) => outcomes.push(calls[0]!.outcome) })
      const asked = await run({ model: modelOf([said("send")]).model, tools: first.tools })
      const messages = replied(asked.messages, { send: true })
      await run({ model: modelOf("done").model, tools: first.tools, messages })
      await first.drained()
      assert.deepStrictEqual(outcomes, ["Unknown", "Succeeded"])
    })

    it("does not deadlock when two requests share two approvals and each claims one", async () => {
      const { sent, tools } = world()
      await using first = await toolscope(tools, { contracts })
      const asked = await run({ model: modelOf(asks).model, tools: first.tools })
      const messages = replied(asked.messages, { 1: true, 2: false, 3: true })
      const shown = await Promise.all(
        [0, 1].map(async (wins) => {
          let claims = 0
          const claim: Claim = async () => claims++ === wins || sleep(50, false)
          await using ts = await toolscope(tools, { contracts, claim })
          const { model, shown } = modelOf("done")
          await run({ model, tools: ts.tools, messages })
          return Object.fromEntries(toldIn(shown[0]!))
        })
      )
      assert.sameMembers(sent, ["Ada", "Eve"])
      assert.deepStrictEqual(shown[1], shown[0])
    })

    it("runs a further approval after the turn whose approval it repeats", async () => {
      const { sent, tools } = world()
      let repeat = () => {}
      let claimed = () => {}
      const isRepeated = new Promise<void>((resolve) => (repeat = resolve))
      const isClaimed = new Promise<void>((resolve) => (claimed = resolve))
      const used = new Set<string>()
      const claim: Claim = (id) => {
        if (used.has(id)) repeat()
        return used.size < used.add(id).size
      }
      const execute = async ({ to }: { readonly to: string }) => {
        claimed()
        await isRepeated
        await sleep(10)
        return `mail ${sent.push(to)}`
      }
      await using ts = await toolscope({ ...tools, send: { ...tools.send, execute } }, { contracts, claim })
      const asked = await run({ model: modelOf(asks).model, tools: ts.tools })
      const reply = (eve: boolean) =>
        run({
          model: modelOf("done").model,
          tools: ts.tools,
          messages: replied(asked.messages, { 1: true, 2: false, 3: eve })
        })
      await Promise.all([reply(false), isClaimed.then(() => reply(true))])
      assert.deepStrictEqual(sent, ["Ada", "Eve"])
    })

    it("runs a turn after the turn that repeats its approval, if that one starts first", async () => {
      const { sent, tools } = world()
      let claimed = () => {}
      let started = () => {}
      const isClaimed = new Promise<void>((resolve) => (claimed = resolve))
      const isStarted = new Promise<void>((resolve) => (started = resolve))
      const used = new Set<string>()
      const claim: Claim = async (id) => {
        if (used.has(id)) return false
        // the second claim of the first request is slow
        if (used.add(id).size === 2) {
          claimed()
          await isStarted
        }
        return true
      }
      const execute = async ({ to }: { readonly to: string }) => {
        started()
        await sleep(10)
        return `mail ${sent.push(to)}`
      }
      await using ts = await toolscope({ ...tools, send: { ...tools.send, execute } }, { contracts, claim })
      const asked = await run({ model: modelOf(asks).model, tools: ts.tools })
      const reply = (isFirst: boolean) =>
        run({
          model: modelOf("done").model,
          tools: ts.tools,
          messages: replied(asked.messages, { 1: true, 2: isFirst, 3: !isFirst })
        })
      await Promise.all([reply(true), isClaimed.then(() => reply(false))])
      assert.deepStrictEqual(sent, ["Eve", "Ada", "Bob"])
    })

    it("requires approvals by contract if its rule is passed to the AI SDK", async () => {
      const sent: Array<string> = []
      const act = (name: string) => tool({ inputSchema: z.object({}), execute: async () => sent.push(name) })
      const tools = { read: act("read"), undoable: act("undoable"), careful: act("careful"), unsaid: act("unsaid") }
      await using ts = await toolscope(tools, {
        contracts: {
          read: "readOnly",
          undoable: { effect: "additive", compensate: () => undefined },
          careful: "irreversible"
        }
      })
      const calls = Object.keys(tools).map((name) => said(name))
      const { messages, results } = await run({
        model: modelOf(calls).model,
        tools: ts.tools,
        toolApproval: ts.toolApproval
      })
      assert.deepStrictEqual(sent, ["read", "undoable"])
      assert.deepStrictEqual(Object.keys(results), ["read", "undoable"])
      await run({
        model: modelOf("done").model,
        tools: ts.tools,
        toolApproval: ts.toolApproval,
        messages: replied(messages, { careful: true, unsaid: false })
      })
      assert.deepStrictEqual(sent, ["read", "undoable", "careful"])
    })
  })
}
