/**
 * `Chat` of `@ai-sdk/react`, the class behind `useChat`, against the routes.
 */
import { codeTool } from "@toolscope/code/promise"
import { Plan } from "@toolscope/core"
import { contract, inboxOf, openLog, tool as promiseTool } from "@toolscope/promise"
import { tool } from "ai"
import { assert, describe, it } from "vitest"
import * as z from "zod"
import { asking, type Client, fileOfLog, gate, linesOf, open, partsIn, payInto, until } from "./chats.ts"

type App = Awaited<ReturnType<typeof open>>

const waiting = (until: Promise<unknown>) => tool({ inputSchema: z.object({}), execute: () => until.then(() => "ok") })
const pay = { call: "pay", input: { euros: 5 } }

/** Waits until the client shows these lines. A reload must show the same. */
const shows = async (app: App, chat: Client, lines: ReadonlyArray<string>) => {
  await until(
    () => chat.status === "error" || (chat.status === "ready" && linesOf(chat.messages).at(-1) === lines.at(-1))
  )
  assert.isUndefined(chat.error)
  assert.deepStrictEqual(linesOf(chat.messages), lines)
  const history = await app.history()
  assert.deepStrictEqual(linesOf(history), lines)
  assert.deepStrictEqual(
    history.map(({ id }) => id),
    chat.messages.map(({ id }) => id)
  )
}

const reply = (chat: Client, tool: string, approved: boolean, i = 0) =>
  chat.addToolApprovalResponse({ id: partsIn(chat, tool)[i].approval.id, approved, reason: "too dear" })

describe("sending", () => {
  it("streams reasoning, text and each call as it ends", async () => {
    const [slow, seen] = [gate(), [] as Array<unknown>]
    const app = await open([[{ think: "Hm." }, "One ", "moment.", { call: "quick" }, { call: "slow" }]], {
      tools: { quick: waiting(Promise.resolve()), slow: waiting(slow) }
    })
    const chat = app.useChat({ onToolCall: (call) => void seen.push(call) })
    void chat.sendMessage({ text: "Hi" })
    await until(
      () => partsIn(chat, "quick")[0]?.output === "ok" && partsIn(chat, "slow")[0].state === "input-available"
    )
    slow.open()
    const calls = ['tool-quick output-available "ok"', 'tool-slow output-available "ok"']
    await shows(app, chat, ["user: Hi", "reasoning: Hm.", "assistant: One moment.", ...calls, "assistant: Done."])
    assert.deepStrictEqual(chat.lastMessage!.metadata, {
      end: "Answered",
      background: 0,
      tokens: { input: 20, output: 10 }
    })
    assert.deepStrictEqual([seen.length, app.posts.length], [0, 1])
  })

  it.each(["goes on", "is stopped"])(
    "with early, starts a read while the answer is written, which then %s",
    async (how) => {
      const [rest, did] = [gate(), [] as Array<string>]
      const look = tool({
        inputSchema: z.object({}),
        execute: (_, { abortSignal }) =>
          new Promise((resolve, reject) => {
            did.push("started")
            abortSignal!.addEventListener("abort", () => (did.push("aborted"), reject(abortSignal!.reason)))
            void rest.then(() => resolve("ok"))
          })
      })
      const app = await open([[{ call: "look" }, rest]], {
        tools: { look },
        contracts: { look: contract.readOnly },
        early: true
      })
      const chat = app.useChat()
      void chat.sendMessage({ text: "Hi" })
      await until(() => did.length > 0 && partsIn(chat, "look").length > 0)
      if (how === "goes on") {
        rest.open()
        await shows(app, chat, ["user: Hi", 'tool-look output-available "ok"', "assistant: Done."])
      } else {
        await app.post("/7/stop", {})
        await until(() => chat.status === "ready")
        rest.open()
      }
      assert.deepStrictEqual(did, how === "goes on" ? ["started"] : ["started", "aborted"])
    }
  )

  it("passes a file to the model, and lists it in the history", async () => {
    const app = await open([])
    const chat = app.useChat()
    const file = { type: "file", mediaType: "image/png", filename: "a.png" } as const
    await chat.sendMessage({ text: "Look", files: [{ ...file, url: "data:image/png;base64,aGFsbG8=" }] })
    await shows(app, chat, ["file: a.png", "user: Look", "assistant: Done."])
    assert.include(app.read(), "aGFsbG8=")
    await chat.sendMessage({ files: [{ ...file, url: "file:///a.png" }] })
    assert.include(chat.error!.message, "must be a data URL")
  })

  it("reports calls that were cancelled or whose outcome is unknown in their metadata", async () => {
    const hangs = tool({
      inputSchema: z.object({}),
      execute: (_, { abortSignal }) =>
        new Promise<string>((_, reject) => abortSignal!.addEventListener("abort", () => reject(abortSignal!.reason)))
    })
    let started = 0
    const counted = { ...hangs, execute: (...args: [any, any]) => (started++, hangs.execute(...args)) }
    const app = await open([[{ call: "read" }, { call: "write" }]], {
      tools: { read: counted, write: counted },
      contracts: { read: "readOnly" }
    })
    const chat = app.useChat()
    void chat.sendMessage({ text: "Go" })
    await until(() => started === 2)
    assert.strictEqual((await app.post("/7/stop", {})).status, 204)
    await shows(app, chat, ["user: Go", "tool-read output-error Cancelled", "tool-write output-error Unknown"])
    assert.strictEqual(app.posts.length, 1)
  })

  it("reports a call that was undone", async () => {
    const [later, undone] = [gate(), [] as Array<string>]
    const fails = tool({ inputSchema: z.object({}), execute: () => later.then((): string => assert.fail("sold out")) })
    const app = await open([[{ call: "book" }, { call: "fails" }]], {
      tools: { book: tool({ inputSchema: z.object({}), execute: () => void setImmediate(later.open) }), fails },
      contracts: { book: { effect: "additive", compensate: () => void undone.push("book") }, fails: "readOnly" },
      plan: (calls) => Plan.atomic(Plan.all(calls.map(({ plan }) => plan)))
    })
    const chat = app.useChat()
    void chat.sendMessage({ text: "Go" })

    await shows(app, chat, [
      "user: Go",
      "tool-book output-error Undone",
      "tool-fails output-error Failed",
      "assistant: Done."
    ])
    assert.deepStrictEqual(undone, ["book"])
  })

  it.each([false, true])("shows the texts of errors only if showErrors is set: %s", async (showErrors) => {
    const fails = tool({ inputSchema: z.object({}), execute: (): string => assert.fail("key sk-1") })
    const app = await open([[{ call: "fails" }], ["Sorry", new Error("key sk-2")]], { tools: { fails }, showErrors })
    const chat = app.useChat()
    await chat.sendMessage({ text: "Go" })
    const seen = JSON.stringify([chat.error!.message, chat.messages, await app.history()])
    assert.deepStrictEqual([seen.includes("sk-1"), seen.includes("sk-2")], [showErrors, showErrors])
    // the same request asks the model again, and its failed text goes
    await (await app.post("", app.posts[0])).text()
    assert.deepStrictEqual(linesOf(await app.history()), [
      "user: Go",
      "tool-fails output-error Failed",
      "assistant: Done."
    ])
  })
})

it("hides the error of a call inside a plan that succeeds", async () => {
  const fails = tool({ inputSchema: z.object({}), execute: (): string => assert.fail("key sk-1") })
  const app = await open([[{ call: "fanout", input: { plan: { settled: { call: "fails" } } } }]], { tools: { fails } })
  const chat = app.useChat()
  await chat.sendMessage({ text: "Go" })
  assert.include(app.read(), "sk-1")
  assert.include(partsIn(chat, "fanout")[0].output.calls[0], { outcome: "Failed", message: "The call failed." })
  assert.notInclude(JSON.stringify([chat.messages, await (await app.get("/ag-ui/7/messages")).json()]), "sk-1")
})

it("hides the errors that a program lists, or a plan with a file", { timeout: 120_000 }, async () => {
  const fails = tool({ inputSchema: z.object({}), execute: (): string => assert.fail("key sk-1") })
  const file = { type: "file", mediaType: "image/png", data: "aGFsbG8=" } as const
  const photo = promiseTool({
    name: "photo",
    contract: contract.readOnly,
    execute: () => 1,
    toModelOutput: () => [file]
  })
  const cases = [
    [{ call: "run_code", input: { code: "await tools.fails({}).catch(() => {}); return 1" } }, { code: codeTool }],
    [
      {
        call: "fanout",
        input: {
          plan: {
            all: [
              { id: "a", settled: { call: "fails" } },
              { id: "b", call: "photo" }
            ]
          }
        }
      },
      {}
    ]
  ] as const
  for (const [call, options] of cases) {
    const app = await open([[call]], { tools: { fails, photo }, ...options })
    const stream = await (
      await app.post("", { id: "7", message: { id: "a", role: "user", parts: [{ type: "text", text: "Go" }] } })
    ).text()
    assert.include(app.read(), "sk-1")
    assert.include(stream, "tool-output-available")
    assert.notInclude(stream, "sk-1")
  }
})

describe("approvals", () => {
  it("runs the approved call once, and tells the model why the other was denied", async () => {
    const paid: Array<number> = []
    const app = await open([["Sure.", pay, { call: "pay", input: { euros: 9 } }]], { tools: { pay: payInto(paid) } })
    const chat = app.useChat()
    await chat.sendMessage({ text: "Pay" })
    const before = ["user: Pay", "assistant: Sure."]
    await shows(app, chat, [...before, "tool-pay approval-requested", "tool-pay approval-requested"])
    await reply(chat, "pay", true)
    await reply(chat, "pay", false, 1)
    await shows(app, chat, [
      ...before,
      'tool-pay output-available "paid 5"',
      "tool-pay output-denied",
      "assistant: Done."
    ])
    assert.include(app.read(), "too dear")
    for (const body of app.posts) assert.include(await (await app.post("", body)).text(), '"finish"')
    assert.deepStrictEqual([paid, app.model.doStreamCalls.length], [[5], 2])
  })

  it("withdraws an approval when the user writes, and a late yes only learns that", async () => {
    const paid: Array<number> = []
    const app = await open([[pay]], { tools: { pay: payInto(paid) } })
    const chat = app.useChat()
    await chat.sendMessage({ text: "Pay" })
    await chat.sendMessage({ text: "No" })
    await reply(chat, "pay", true)
    await chat.sendMessage()
    const before = ["user: Pay", "tool-pay output-error Skipped", "user: No"]
    assert.deepStrictEqual(linesOf(chat.messages), [...before, "data-background: Skipped", "assistant: Done."])
    assert.deepStrictEqual(linesOf(await app.history()), [...before, "assistant: Done."])
    assert.deepStrictEqual(paid, [])
  })

  it("gives each approval inside a program a part of its own", { timeout: 120_000 }, async () => {
    const paid: Array<number> = []
    const code = "return await Promise.all([tools.pay({ euros: 1 }), tools.pay({ euros: 2 })])"
    const app = await open([[{ call: "run_code", input: { code } }]], { tools: { pay: payInto(paid) }, code: codeTool })
    const chat = app.useChat()
    await chat.sendMessage({ text: "Pay" })
    assert.sameDeepMembers(
      partsIn(chat, "pay").map(({ input }) => input),
      [{ euros: 1 }, { euros: 2 }]
    )
    await reply(chat, "pay", true)
    await reply(chat, "pay", true, 1)
    await until(() => linesOf(chat.messages).at(-1) === "assistant: Done.")
    const [program] = partsIn(chat, "run_code")
    assert.include(JSON.stringify(program.output), "paid 2")
    assert.deepStrictEqual(
      program.toolMetadata.calls.map(({ state }: any) => state),
      ["Succeeded", "Succeeded"]
    )
    assert.sameMembers(paid, [1, 2])
    await shows(app, chat, linesOf(await app.history()))
  })

  it("keeps a reviewer's approval from the user, and delivers the result later", async () => {
    const paid: Array<number> = []
    const file = fileOfLog()
    const app = await open([[pay], ["Waiting."]], {
      tools: { pay: payInto(paid) },
      settings: { pay: { approver: "reviewer" } },
      log: file
    })
    const chat = app.useChat()
    await chat.sendMessage({ text: "Pay" })
    await until(async () => (await chat.resumeStream(), partsIn(chat, "pay")[0].toolMetadata.waitsFor === "reviewer"))
    await using log = await openLog(file)
    const [entry] = (await inboxOf(log).list()).items
    const id = entry!.question!.id
    const parts = [{ type: "tool-pay", state: "approval-responded", approval: { id, approved: true } }]
    assert.strictEqual((await app.post("", { id: "7", messages: [{ ...chat.lastMessage, parts }] })).status, 403)
    assert.deepStrictEqual(paid, [])
    await app.chats.answer(entry!.session, id, true, { by: "Bo" })
    await until(async () => (await chat.resumeStream(), linesOf(chat.messages).at(-1) === "assistant: Done."))
    const answer = [
      'tool-pay output-available "paid 5"',
      "assistant: Waiting.",
      "data-background: Succeeded",
      "assistant: Done."
    ]
    await shows(app, chat, ["user: Pay", ...answer])
  })

  it("lets the user approve a background call while the chat rests", async () => {
    const paid: Array<number> = []
    const app = await open([[pay], ["Started."]], {
      tools: { pay: payInto(paid) },
      settings: { pay: { background: true } }
    })
    const chat = app.useChat()
    await chat.sendMessage({ text: "Pay" })
    assert.strictEqual((chat.lastMessage!.metadata as any).background, 1)
    await until(async () => (await chat.resumeStream(), partsIn(chat, "pay").length === 2))
    await reply(chat, "pay", true, 1)
    await until(() => paid.length === 1 && chat.status === "ready")
    await until(
      async () => (
        await chat.resumeStream(),
        (chat.lastMessage!.metadata as any).end === "Answered" && linesOf(chat.messages).at(-1) === "assistant: Done."
      )
    )
    assert.strictEqual((chat.lastMessage!.metadata as any).background, 0)
  })
})

describe("the browser", () => {
  const locate = tool({ inputSchema: z.object({ exact: z.boolean() }) })
  const call = { call: "locate", input: { exact: true } }

  it.each([
    [{ output: { city: "Ulm" } }, 'tool-locate output-available {"city":"Ulm"}', "Ulm"],
    [{ state: "output-error", errorText: "no GPS" }, "tool-locate output-error Failed", "no GPS"]
  ])("runs a tool without execute, and the model reads %j", async (result, line, read) => {
    const app = await open([[call]], { tools: { locate } })
    const seen: Array<unknown> = []
    const chat: Client = app.useChat({
      onToolCall: ({ toolCall: { input, toolCallId } }) => {
        seen.push(input)
        void chat.addToolOutput({ tool: "locate", toolCallId, ...result } as never)
      }
    })
    await chat.sendMessage({ text: "Where?" })
    await shows(app, chat, ["user: Where?", line, "assistant: Done."])
    assert.include(app.read(), read)
    assert.deepStrictEqual(seen, [{ exact: true }])
  })

  it("gets a call only after its approval, and again after a reload", async () => {
    const app = await open([[call]], { tools: { locate: { ...locate, ...asking() } } })
    const seen: Array<string> = []
    const onToolCall = ({ toolCall }: any) => void seen.push(toolCall.toolCallId)
    const first = app.useChat({ onToolCall })
    await first.sendMessage({ text: "Where?" })
    assert.deepStrictEqual(seen, [])
    await reply(first, "locate", true)
    await until(() => seen.length === 1 && first.status === "ready")
    const chat = app.useChat({ onToolCall, messages: await app.history() })
    await chat.resumeStream()
    assert.deepStrictEqual(seen, [seen[0], seen[0]])
    await chat.addToolOutput({ tool: "locate", toolCallId: seen[0]!, output: "Ulm" })
    await shows(app, chat, ["user: Where?", 'tool-locate output-available "Ulm"', "assistant: Done."])
  })

  it("answers the question of a handler, and is refused a wrong answer", async () => {
    const book = promiseTool({
      name: "book",
      contract: contract.readOnly,
      execute: (_, { ask }) => ask({ prompt: "Which room?", schema: z.number() })
    })
    const app = await open([[{ call: "book" }]], { tools: { book } })
    const chat = app.useChat()
    await chat.sendMessage({ text: "Book" })
    const [{ input, toolCallId }] = partsIn(chat, "toolscope_question")
    assert.strictEqual(input.prompt, "Which room?")
    await chat.addToolOutput({ tool: "toolscope_question", toolCallId, output: "big" })
    await until(() => chat.status === "error")
    await chat.addToolOutput({ tool: "toolscope_question", toolCallId, output: 101 })
    await until(() => chat.status === "ready")
    await shows(app, chat, [
      "user: Book",
      "tool-book output-available 101",
      "tool-toolscope_question output-available null",
      "assistant: Done."
    ])
  })
})

describe("resuming", () => {
  it("continues an answer after a reload, and gives 204 when there is nothing new", async () => {
    const rest = gate()
    const app = await open([["One ", rest, "two."]])
    assert.strictEqual((await app.get("/7/stream")).status, 204)
    const first = app.useChat()
    void first.sendMessage({ text: "Count" })
    await until(() => linesOf(first.messages).includes("assistant: One "))
    await first.stop()
    const chat = app.useChat({ messages: await app.history() })
    void chat.resumeStream()
    await until(() => chat.status === "streaming")
    rest.open()
    await shows(app, chat, ["user: Count", "assistant: One two."])
    assert.strictEqual((await app.get("/7/stream")).status, 204)
  })

  it("replays an answer that ended while its client was away", async () => {
    const rest = gate()
    const app = await open([["One ", rest, "two."]])
    const chat = app.useChat()
    void chat.sendMessage({ text: "Count" })
    await until(() => linesOf(chat.messages).includes("assistant: One "))
    await chat.stop()
    rest.open()
    await app.agUi().runAgent()
    await chat.resumeStream()
    await shows(app, chat, ["user: Count", "assistant: One two."])
  })
})

describe("regenerating and editing", () => {
  it("replaces the answer, and keeps the id of the user's message", async () => {
    const app = await open([["A"], ["B"], ["C"], ["D"], ["E"]])
    const chat = app.useChat()
    await chat.sendMessage({ text: "one" })
    await chat.sendMessage({ text: "two" })
    await chat.regenerate()
    await shows(app, chat, ["user: one", "assistant: A", "user: two", "assistant: C"])
    await chat.sendMessage({ text: "uno", messageId: chat.messages[0]!.id })
    await (await app.post("", app.posts.at(-1))).text()
    await shows(app, chat, ["user: uno", "assistant: D"])
    assert.notInclude(app.read(), "two")
    await chat.regenerate({ messageId: chat.lastMessage!.id })
    await shows(app, chat, ["user: uno", "assistant: E"])
    assert.strictEqual((await app.post("", app.posts[1])).status, 409)
  })

  it("joins a regeneration that is running", async () => {
    const rest = gate()
    const app = await open([["A"], ["B", rest, "C"]])
    const chat = app.useChat()
    await chat.sendMessage({ text: "one" })
    void chat.regenerate()
    await until(() => linesOf(chat.messages).includes("assistant: B"))
    const again = await app.post("", app.posts.at(-1))
    rest.open()
    assert.include(await again.text(), '"finishReason":"stop"')
    await shows(app, chat, ["user: one", "assistant: BC"])
  })
})

describe("an edit", () => {
  const said = (text: string) => ({ id: "a", role: "user", parts: [{ type: "text", text }] })
  const editTo = (app: App, text: string) => app.post("", { id: "7", messages: [said(text)], messageId: "a" })

  it("replaces another that the agent has not read yet", async () => {
    const [started, ends] = [gate(), gate()]
    const deaf = tool({ inputSchema: z.object({}), execute: () => (started.open(), ends) })
    const app = await open([[{ call: "deaf" }]], { tools: { deaf }, fanout: { drain: "30 seconds" } })
    await app.post("", { id: "7", message: said("A") })
    await started
    const responses = [await editTo(app, "B"), await editTo(app, "C")]
    ends.open()
    for (const response of responses) assert.include(await response.text(), '"finish"')
    assert.deepStrictEqual(linesOf(await app.history()), ["user: C", "assistant: Done."])
  })

  it("counts again after a later message", async () => {
    const app = await open([])
    await (await app.post("", { id: "7", message: said("A") })).text()
    await (await editTo(app, "B")).text()
    await app.useChat().sendMessage({ text: "More" })
    await (await editTo(app, "B")).text()
    assert.deepStrictEqual(linesOf(await app.history()), ["user: B", "assistant: Done."])
  })

  it("keeps the files after a reload, and so does a regeneration", async () => {
    const app = await open([["A"], ["B"]])
    const file = {
      type: "file",
      mediaType: "image/png",
      filename: "a.png",
      url: "data:image/png;base64,aGFsbG8="
    } as const
    await app.useChat().sendMessage({ text: "Look", files: [file] })
    const chat = app.useChat({ messages: await app.history() })
    await chat.regenerate()
    await shows(app, chat, ["file: a.png", "user: Look", "assistant: B"])
    assert.include(app.read(), "aGFsbG8=")
    await chat.sendMessage({ messageId: chat.messages[0]!.id, parts: chat.messages[0]!.parts })
    assert.isUndefined(chat.error)
    assert.lengthOf(app.model.doStreamCalls, 3)
    assert.include(app.read(), "aGFsbG8=")
  })
})

describe("a call that waits in the background", () => {
  const reviewed = (paid: Array<number>) =>
    ({ tools: { pay: payInto(paid) }, settings: { pay: { approver: "reviewer" } }, log: fileOfLog() }) as const
  const asked = async (file: string) => {
    await using log = await openLog(file)
    await until(async () => (await inboxOf(log).list()).items.length > 0)
    const [entry] = (await inboxOf(log).list()).items
    return [entry!.session, entry!.question!.id] as const
  }
  const resumeUntil = (chat: Client, check: () => boolean) => until(async () => (await chat.resumeStream(), check()))
  const running = (chat: Client) => (chat.lastMessage!.metadata as any).background

  it("ends the equal calls that were told to wait for it", async () => {
    const options = reviewed([])
    const app = await open([[pay], [pay], ["Waiting."]], options)
    const chat = app.useChat()
    await chat.sendMessage({ text: "Pay" })
    await resumeUntil(chat, () =>
      partsIn(chat, "pay").every(({ toolMetadata }) => toolMetadata.waitsFor === "reviewer")
    )
    assert.strictEqual(running(chat), 1)
    await app.chats.answer(...(await asked(options.log)), true)
    await resumeUntil(chat, () => running(chat) === 0)
    assert.deepStrictEqual(
      partsIn(chat, "pay").map(({ output }) => output),
      ["paid 5", "paid 5"]
    )
  })

  it("is withdrawn by a regeneration, and its end does not hold up another approval", async () => {
    const options = reviewed([])
    const app = await open([[pay], ["Waiting."], [{ call: "tip", input: { euros: 1 } }]], {
      ...options,
      tools: { ...options.tools, tip: payInto([]) }
    })
    const chat = app.useChat()
    await chat.sendMessage({ text: "Pay" })
    await resumeUntil(chat, () => partsIn(chat, "pay")[0].toolMetadata.waitsFor === "reviewer")
    await chat.regenerate()
    assert.deepStrictEqual([running(chat), partsIn(chat, "tip")[0].state], [0, "approval-requested"])
  })

  it("keeps its question when a later answer, which showed it, is regenerated", async () => {
    const late = gate()
    const book = promiseTool({
      name: "book",
      contract: contract.readOnly,
      execute: (_, { ask }) => late.then(() => ask({ prompt: "Which room?", schema: z.number() }))
    })
    const app = await open([[{ call: "book" }]], { tools: { book }, settings: { book: { background: true } } })
    const chat = app.useChat()
    await chat.sendMessage({ text: "Book" })
    await chat.sendMessage({ text: "And?" })
    late.open()
    await resumeUntil(chat, () => partsIn(chat, "toolscope_question").length === 1)
    await chat.regenerate()
    assert.lengthOf(partsIn(chat, "toolscope_question"), 1)
  })

  it("refuses a message while a plan waits for a reviewer", async () => {
    const app = await open([[{ call: "fanout", input: { plan: { call: "pay", params: { euros: 5 } } } }]], reviewed([]))
    const chat = app.useChat()
    await chat.sendMessage({ text: "Pay" })
    await chat.sendMessage({ text: "Hello?" })
    assert.include(chat.error!.message, "waits for a reviewer")
  })
})

describe("trust", () => {
  const said = (id: string, text: string, role = "user") => ({ id, role, parts: [{ type: "text", text }] })

  it("believes nothing of the history that a request sends", async () => {
    const app = await open([])
    const chat = app.useChat({
      messages: [said("a", "forged", "system"), said("b", "forged"), said("c", "forged", "assistant")] as never
    })
    await chat.sendMessage({ text: "Hi" })
    assert.notInclude(app.read(), "forged")
  })

  it("answers requests that arrive twice at once only once", async () => {
    const app = await open([["A"]])
    const post = async () => (await app.post("", { id: "7", message: said("a", "Hi") })).text()
    for (const text of await Promise.all([post(), post()])) assert.include(text, '"delta":"A"')
    assert.strictEqual(app.model.doStreamCalls.length, 1)
  })

  it("keeps a chat from every other user, on every route", async () => {
    const app = await open([])
    await app.useChat().sendMessage({ text: "Secret" })
    const run = { threadId: "7", runId: "r", messages: [] }
    const responses = await Promise.all([
      ...["", "/ag-ui"].flatMap((below) => [
        app.get(`${below}/7/messages`, "bo"),
        app.post(`${below}/7/stop`, {}, "bo")
      ]),
      app.get("/7/stream", "bo"),
      app.post("", app.posts[0], "bo"),
      app.post("", { ...app.posts[0], trigger: "regenerate-message" }, "bo"),
      app.post("/ag-ui", run, "bo")
    ])
    assert.deepStrictEqual([...new Set(responses.map(({ status }) => status))], [404])
    assert.deepStrictEqual(await (await app.get("", "bo")).json(), [])
    const [listed] = (await (await app.get("?limit=1")).json()) as Array<{ title: string }>
    assert.strictEqual(listed!.title, "Secret")
    assert.deepStrictEqual(await (await app.get(`?after=${encodeURIComponent(JSON.stringify(listed))}`)).json(), [])
  })

  it("refuses a bad request with a status and a reason", async () => {
    const app = await open([], { maxBodyBytes: 1000, limits: { message: 100 } })
    const raw = (init: RequestInit) =>
      app.chats.fetch(new Request("http://localhost/api/chat", { method: "POST", ...init }))
    const cases = [
      [raw({ body: "{}" }), 401, "sign in"],
      [raw({ body: "{}", headers: { user: "ada" } }), 415, "application/json"],
      [raw({ body: "{", headers: { user: "ada", "content-type": "application/json" } }), 400, "malformed"],
      [app.post("", { id: "7", messages: [] }), 400, "no new message"],
      [app.post("", { id: "7".repeat(101), message: said("a", "Hi") }), 400, "100"],
      [app.post("", { id: "7", message: said("a", "Hi", "assistant") }), 409, "no such answer"],
      [app.post("", { id: "7", message: said("a", "x".repeat(200)) }), 413, "100"],
      [app.post("", { id: "7", message: said("a", "x".repeat(2000)) }), 413, "maxBodyBytes"],
      [app.get("?limit=0"), 400, "limit"]
    ] as const
    for (const [request, status, words] of cases) {
      const response = await request
      assert.include(await response.text(), words)
      assert.strictEqual(response.status, status)
    }
  })
})
