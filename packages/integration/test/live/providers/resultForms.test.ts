/**
 * OpenAI's own tools take their results only in fixed forms. OpenAI's package judges: it throws for a wrong value, and
 * sends anything else as the answer to a function.
 */
import { createOpenAI } from "@ai-sdk/openai"
import { assert, describe, it } from "@effect/vitest"
import { Agent, AiSdkModel } from "@toolscope/agent"
import { contextOf, toolscope } from "@toolscope/ai-sdk"
import { createChats } from "@toolscope/ai-sdk/chat"
import { Questions } from "@toolscope/core"
import { call, composite, contract, type ExecuteContext, tool } from "@toolscope/promise"
import { isStepCount, type ModelMessage, streamText, wrapLanguageModel } from "ai"
import { Effect, Logger } from "effect"
import { setTimeout as sleep } from "node:timers/promises"
import * as z from "zod"

type Item = { readonly type?: string; readonly role?: string; readonly [field: string]: unknown }

/** OpenAI, whose first response has `item`, as long as the request does not end with a result. */
const mockOpenAi = (item: Item) => {
  const inputs: Array<ReadonlyArray<Item>> = []
  const fetch = async (_url: unknown, init?: RequestInit): Promise<Response> => {
    const isFirst = inputs.push(JSON.parse(init!.body as string).input) === 1
    const sent = isFirst
      ? { id: "it_1", call_id: "call_1", status: "completed", ...item }
      : { type: "message", id: "m" }
    const events = [
      { type: "response.created", response: { id: "r", created_at: 1, model: "m" } },
      { type: "response.output_item.added", output_index: 0, item: sent },
      ...(isFirst ? [] : [{ type: "response.output_text.delta", item_id: "m", delta: "Done." }]),
      { type: "response.output_item.done", output_index: 0, item: sent },
      { type: "response.completed", response: { usage: { input_tokens: 1, output_tokens: 1 } } }
    ]
    const body = events.map((event) => `data: ${JSON.stringify(event)}\n\n`).join("")
    return new Response(body, { headers: { "content-type": "text/event-stream" } })
  }
  const openai = createOpenAI({ apiKey: "none", baseURL: "http://openai.invalid", fetch })
  const listAnswers = () => inputs.at(-1)!.filter(({ type }) => type?.endsWith("_output"))
  return { openai, model: openai("gpt-6.3-astra"), inputs, listAnswers }
}

type Mock = ReturnType<typeof mockOpenAi>

interface Kind {
  readonly name: string
  readonly factory: keyof Mock["openai"]["tools"]
  readonly args?: object
  readonly item: Item
  readonly answerType: string
  /** A value that contains this text. */
  readonly value: (text: string) => object
  /** Whether the form has a field for a note, and for the message of a failure. */
  readonly holds: ReadonlyArray<"note" | "failure">
  /** Whether a long value reaches the model whole. */
  readonly staysWhole?: true
}

const shell: Kind = {
  name: "shell",
  factory: "shell",
  item: { type: "shell_call", action: { commands: ["make"] } },
  answerType: "shell_call_output",
  value: (stdout) => ({ output: [{ stdout, stderr: "", outcome: { type: "exit", exitCode: 3 } }] }),
  holds: ["note", "failure"]
}

const videoTool = { name: "video_read", factory: "videoRead", args: { execution: "client" } } as const

const kinds: ReadonlyArray<Kind> = [
  shell,
  {
    name: "local_shell",
    factory: "localShell",
    item: { type: "local_shell_call", action: { type: "exec", command: ["make"] } },
    answerType: "local_shell_call_output",
    value: (output) => ({ output }),
    holds: ["note", "failure"]
  },
  {
    name: "apply_patch",
    factory: "applyPatch",
    item: { type: "apply_patch_call", operation: { type: "delete_file", path: "a" } },
    answerType: "apply_patch_call_output",
    value: (output) => ({ status: "completed", output }),
    holds: ["note", "failure"]
  },
  {
    name: "computer",
    factory: "computer",
    item: { type: "computer_call", actions: [{ type: "screenshot" }] },
    answerType: "computer_call_output",
    value: (text) => ({ output: { type: "computer_screenshot", imageUrl: `data:image/png;base64,${text}` } }),
    holds: [],
    staysWhole: true
  },
  {
    name: "tool_search",
    factory: "toolSearch",
    args: { execution: "client", description: "Finds tools", parameters: { type: "object" } },
    item: { type: "tool_search_call", execution: "client", arguments: {} },
    answerType: "tool_search_output",
    value: (description) => ({ tools: [{ type: "function", name: "found", description }] }),
    holds: []
  },
  {
    ...videoTool,
    item: { type: "video_read_call", execution: "client", start_seconds: 0, end_seconds: 1, modalities: ["frames"] },
    answerType: "video_read_call_output",
    value: (output) => ({ type: "read", output }),
    holds: ["failure"]
  },
  {
    ...videoTool,
    item: { type: "video_metadata_call", execution: "client" },
    answerType: "video_metadata_call_output",
    value: () => ({
      type: "metadata",
      output: { durationSeconds: 4242, width: 1, height: 1, sourceFps: 1, hasAudio: true }
    }),
    holds: []
  }
]

const upload = tool({
  name: "upload",
  parameters: z.object({}),
  contract: contract.irreversible,
  execute: () => Promise.reject(new Error("no luck"))
})

interface Situation {
  readonly execute: (kind: Kind, context: ExecuteContext) => Promise<object>
  readonly timeout?: number
  readonly isDenied?: true
  readonly hasValue?: true
  /** What the model must read beside the value, or in its place. */
  readonly text?: RegExp
}

const longText = "4242".repeat(30_000)

const situations = {
  value: { execute: async (kind) => kind.value("4242"), hasValue: true },
  note: {
    execute: async (kind, { fanout }) => (await fanout(call(upload, {})), kind.value("4242")),
    hasValue: true,
    text: /in doubt/
  },
  failure: { execute: () => Promise.reject(new Error("disk is full")), text: /disk is full/ },
  timeout: { execute: (_, { signal }) => sleep(60_000, {}, { signal }), timeout: 30, text: /no answer within 30 ms/ },
  denial: { execute: async (kind) => kind.value("4242"), isDenied: true, text: /not today/ },
  "long value": { execute: async (kind) => kind.value(longText), hasValue: true }
} satisfies Record<string, Situation>

const makeSdkTool = ({ openai }: Mock, kind: Kind, { execute }: Situation, more?: object) =>
  (openai.tools[kind.factory] as (options: object) => never)({
    ...kind.args,
    ...more,
    execute: (_: unknown, options: never) => execute(kind, contextOf(options)!)
  })

const makeOptions = ({ name }: Kind, { isDenied, timeout }: Situation) => ({
  contracts: { [name]: { tools: [upload] } },
  settings: { [name]: timeout === undefined ? {} : { totalTimeout: timeout } },
  ...(isDenied && { authorize: () => ({ decision: "deny" as const, reason: "not today" }) })
})

const runLoop = async (options: object): Promise<ReadonlyArray<ModelMessage>> => {
  const errors: Array<unknown> = []
  const onError = ({ error }: { readonly error: unknown }) => void errors.push(error)
  const result = streamText({ stopWhen: isStepCount(3), onError, ...options } as never)
  await result.consumeStream()
  assert.deepStrictEqual(errors, [])
  return result.responseMessages
}

const paths = {
  adapter: async (mock: Mock, kind: Kind, situation: Situation) => {
    await using ts = await toolscope({ [kind.name]: makeSdkTool(mock, kind, situation) }, makeOptions(kind, situation))
    await runLoop({ model: mock.model, tools: ts.tools, prompt: "Go" })
  },
  chat: async (mock: Mock, kind: Kind, situation: Situation) => {
    const tools = { [kind.name]: makeSdkTool(mock, kind, situation) }
    await using chats = await createChats({
      model: mock.model,
      log: ":memory:",
      tools,
      ...makeOptions(kind, situation)
    })
    await chats.send("a", "Go", { owner: "ada", id: "m" })
  },
  agent: async (mock: Mock, kind: Kind, { execute, isDenied, timeout }: Situation) => {
    const own = composite({
      name: kind.name,
      tools: [upload],
      parameters: z.looseObject({}),
      ...(timeout !== undefined && { totalTimeout: timeout }),
      ...(isDenied && { approval: "always" as const }),
      execute: (_, context) => execute(kind, context as ExecuteContext)
    })
    const declared = { type: "provider", id: `openai.${kind.name}`, name: kind.name, args: {} } as const
    const model = wrapLanguageModel({
      model: mock.model,
      middleware: { transformParams: async ({ params }) => ({ ...params, tools: [declared] }) }
    })
    await Agent.run({ tools: [own], prompt: "Go" }).pipe(
      Effect.provide([
        AiSdkModel.layer(model),
        Logger.layer([]),
        Questions.answering(({ id }, { deny }) => deny(id, { reason: "not today" }))
      ]),
      Effect.runPromise
    )
  }
}

describe.each(Object.entries(paths))("on the path %s", (path, run) => {
  const kindsOnPath = kinds.filter(({ args }) => path !== "agent" || args === undefined)
  describe.each(kindsOnPath.map((kind) => [kind.item.type, kind] as const))("a %s", (_, kind) => {
    it.each(Object.entries<Situation>(situations))("is answered in its form after a %s", async (name, situation) => {
      const mock = mockOpenAi(kind.item)
      await run(mock, kind, situation)
      const answers = mock.listAnswers()
      assert.deepStrictEqual(
        answers.map(({ type }) => type),
        [kind.answerType]
      )
      const answer = JSON.stringify(answers)
      assert.strictEqual(answer.includes("4242"), situation.hasValue === true)
      if (name === "long value" && kind.staysWhole) assert.isTrue(answer.includes(longText))
      if (name === "long value" && kind.holds.includes("note")) assert.isBelow(answer.length, 55_000)
      const isInAnswer = kind.holds.includes(situation.hasValue ? "note" : "failure")
      const notices = mock.inputs
        .at(-1)!
        .filter(({ role }) => role === "user")
        .slice(1)
      const needsNotice = situation.text !== undefined && !isInAnswer && path !== "adapter"
      assert.lengthOf(notices, needsNotice ? 1 : 0)
      if (needsNotice) assert.match(JSON.stringify(notices), situation.text)
      if (situation.text !== undefined && isInAnswer) assert.match(answer, situation.text)
    })
  })

  it.each([
    ["note", { type: "exit", exit_code: 3 }],
    ["failure", { type: "exit", exit_code: 1 }],
    ["timeout", { type: "timeout" }]
  ] as const)("a shell's one command has the right outcome after a %s", async (name, outcome) => {
    const mock = mockOpenAi(shell.item)
    await run(mock, shell, situations[name])
    const entries = mock.listAnswers()[0]!["output"] as ReadonlyArray<Item>
    assert.deepStrictEqual(
      entries.map((entry) => entry["outcome"]),
      [outcome]
    )
  })
})

it("a late result joins the result of a shell without changing its form", async () => {
  const mock = mockOpenAi(shell.item)
  const situation: Situation = { execute: () => sleep(300, shell.value("4242")) }
  const tools = { shell: makeSdkTool(mock, shell, situation) }
  await using chats = await createChats({ model: mock.model, log: ":memory:", tools, asyncAfter: 20 })
  await chats.send("a", "Go", { owner: "ada", id: "m" })
  assert.deepStrictEqual(
    mock.listAnswers().map(({ type }) => type),
    [shell.answerType]
  )
  assert.include(JSON.stringify(mock.inputs.at(-1)), "4242")
})

it("a function with the name and the input of OpenAI's shell keeps its result behind a middleware", async () => {
  const mock = mockOpenAi({ type: "function_call", id: "fc_1", name: "shell", arguments: '{"action":{"commands":[]}}' })
  const own = tool({
    name: "shell",
    parameters: z.looseObject({}),
    contract: contract.readOnly,
    execute: () => "plain"
  })
  const model = AiSdkModel.layer(wrapLanguageModel({ model: mock.model, middleware: {} }))
  await Agent.run({ tools: [own], prompt: "Go" }).pipe(Effect.provide(model), Effect.runPromise)
  assert.deepStrictEqual(
    mock.listAnswers().map(({ output }) => output),
    ["plain"]
  )
})

it("a middleware, as in the docstring of toolscope, brings a denial by the user into the shell's form", async () => {
  const mock = mockOpenAi(shell.item)
  await using ts = await toolscope({ shell: makeSdkTool(mock, shell, situations.value, { needsApproval: true }) })
  const denied = { output: [{ stdout: "", stderr: "Denied.", outcome: { type: "exit", exitCode: 1 } }] }
  const model = wrapLanguageModel({
    model: mock.model,
    middleware: {
      transformParams: async ({ params }) => {
        for (const part of params.prompt.flatMap((message) => (message.role === "tool" ? message.content : [])))
          if (part.type === "tool-result" && part.toolName === "shell" && part.output.type === "execution-denied")
            part.output = { type: "json", value: denied }
        return params
      }
    }
  })
  const options = { model, tools: ts.tools, toolApproval: ts.toolApproval }
  const asked = await runLoop({ ...options, prompt: "Go" })
  const approvalId = /"approvalId":"([^"]+)"/.exec(JSON.stringify(asked))![1]!
  const no = { role: "tool", content: [{ type: "tool-approval-response", approvalId, approved: false }] }
  await runLoop({ ...options, messages: [{ role: "user", content: "Go" }, ...asked, no] })
  assert.deepStrictEqual(
    mock.listAnswers().map(({ output, type }) => [type, output]),
    [[shell.answerType, [{ stdout: "", stderr: "Denied.", outcome: { type: "exit", exit_code: 1 } }]]]
  )
})

it("the adapter denies a call that a person has denied before in the tool's form", async () => {
  const mock = mockOpenAi(shell.item)
  await using ts = await toolscope({ shell: makeSdkTool(mock, shell, situations.value, { needsApproval: true }) })
  const messages: Array<ModelMessage> = [
    { role: "user", content: "Go" },
    {
      role: "assistant",
      content: [
        { type: "tool-call", toolCallId: "call_0", toolName: "shell", input: { action: { commands: ["make"] } } },
        { type: "tool-approval-request", approvalId: "approval_0", toolCallId: "call_0" }
      ]
    },
    { role: "tool", content: [{ type: "tool-approval-response", approvalId: "approval_0", approved: false }] }
  ]
  await runLoop({ model: mock.model, tools: ts.tools, toolApproval: ts.toolApproval, messages })
  const answer = mock.listAnswers().find(({ call_id }) => call_id === "call_1")
  assert.strictEqual(answer?.type, shell.answerType)
  assert.match(JSON.stringify(answer), /Not run/)
})
