/**
 * Chats that every template must get right: the expected calls run with the expected parameters, and one more message is answered.
 */
import { Agent, Chat } from "@toolscope/agent"
import { CodeMode } from "@toolscope/code"
import { Contract, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import type { LanguageModel } from "effect/ai"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import type { Call, Format } from "./formats.ts"
import { context, type Line, prompter } from "./server.ts"

let ran: Array<string> = []
const tool = (name: string, millis: number, more: object = {}) =>
  Tool.make(name, {
    description: `Does ${name}`,
    parameters: Schema.Struct({ to: Schema.String }),
    contract: Contract.readOnly,
    handler: (params) =>
      Effect.delay(
        Effect.sync(() =>
          ran.push(
            Object.values(params)
              .map((one) => JSON.stringify(one))
              .join(" ")
          )
        ),
        millis
      ),
    ...more
  })
const tools = [
  tool("fares", 0),
  tool("hotels.list", 0),
  tool("slow", 60_000),
  tool("pay", 0, { contract: Contract.irreversible, approval: "always" })
]
const Refund = tool("refund", 0, {
  parameters: Schema.Struct({ euros: Schema.Number, cc: Schema.optionalKey(Schema.String) })
})
const Get = tool("get", 0, {
  parameters: Schema.Struct({
    to: Schema.String.check(Schema.isPattern(/^\//u)),
    headers: Schema.optionalKey(Schema.Record(Schema.String, Schema.String))
  })
})

const call = (name: string, to: string): Call => [name, { to }]
const race = [
  { id: "a", call: "fares", params: { to: "A" } },
  { id: "b", all: [{ id: "c", call: "slow", params: { to: "B" } }] }
]
const plan = { deadline: "20 seconds", of: { firstSuccess: race } }
const system = (content: string) => ({ role: "system", content }) as const

type Service = Chat.Chat["Service"]
/** A message, the tag of an event to wait for, or something to do after the last event. */
type Step = string | { readonly until: string } | ((chat: Service, event: any) => Effect.Effect<unknown, unknown>)

const until = (tag: string): Step => ({ until: tag })
const [asked, ended] = [until("Asked"), until("Ended")]
const stop: Step = (chat) => chat.stop("7")

interface Script {
  /** The answers of the model. All later ones are "Done." */
  readonly lines?: ReadonlyArray<Line>
  readonly steps?: ReadonlyArray<Step>
  readonly options?: object
  readonly runs?: ReadonlyArray<string>
}

export const chats: Readonly<Record<string, Script>> = {
  parallel: { lines: [[call("fares", "A"), call("hotels_list", "B")]], runs: ['"A"', '"B"'] },
  fanout: { lines: [[["fanout", { plan }]]], runs: ['"A"'] },
  code: {
    options: { code: CodeMode.tool },
    lines: [[["run_code", { code: 'const a = await tools.fares({ to: "A" })\nreturn a' }]]],
    runs: ['"A"']
  },
  "number and null": {
    // the server's grammar admits only declared parameters
    options: { tools: [Refund], declares: { policies: true } },
    lines: [[["refund", { euros: 80, cc: null, toolscope_policy: null }]]],
    runs: ["80"]
  },
  pattern: { options: { tools: [Get] }, lines: [[["get", { to: "/a" }]]], runs: ['"/a"'] },
  approval: {
    lines: [[call("pay", "A")]],
    steps: ["Go", asked, (chat, { question }) => chat.answer("7", question, true), ended],
    runs: ['"A"']
  },
  denial: {
    lines: [[call("pay", "A")]],
    steps: ["Go", asked, (chat, { question }) => chat.deny("7", question), ended]
  },
  "message in approval": { lines: [[call("pay", "A")]], steps: ["Go", asked, "No, wait", ended] },
  "stop in call": { lines: [[call("slow", "A")]], steps: ["Go", until("Called"), stop, ended] },
  "stop in answer": { lines: [null], steps: ["Go", () => Effect.sleep(1_500), stop, ended] },
  background: {
    options: { background: [tool("build", 1_000)] },
    lines: [[call("build", "A")]],
    steps: ["Go", until("Message"), until("Message"), ended],
    runs: ['"A"']
  },
  "async: stop": {
    options: { asyncAfter: 200 },
    lines: [[call("slow", "A")], [call("fares", "B")], [["toolscope_wait", { seconds: 0.1 }]]],
    steps: ["Go", until("Result"), until("Result"), stop, ended],
    runs: ['"B"']
  },
  "async: wait": {
    options: { asyncAfter: 0, tools: [tool("build", 4_000)] },
    lines: [[call("build", "A")], [["toolscope_wait", { all: true }]]],
    runs: ['"A"']
  },
  "async: early answer": {
    options: { asyncAfter: 0, tools: [tool("build", 4_000)] },
    lines: [[call("build", "A")], "Soon."],
    runs: ['"A"']
  },
  summary: {
    options: { shorten: Agent.summarize({ above: 400 }) },
    lines: [[call("fares", "A")]],
    steps: ["Go on. ".repeat(48), ended],
    runs: ['"A"']
  },
  overflow: {
    options: { tools: [], declares: { plans: false }, shorten: Agent.summarize() },
    steps: Array.from({ length: 3 }, () => ["x".repeat(context / 3), ended]).flat()
  },
  "strict output": {
    // the server's grammar admits only the strict form, so the first answer cannot be these words
    options: {
      tools: [],
      output: Schema.NullOr(Schema.Struct({ ok: Schema.Boolean })),
      strictOutput: true,
      outputRetries: 0
    },
    lines: ["I cannot help.", '{"value":null}']
  },
  "two system messages": { options: { prompt: [system("Be brief."), system("The user is Ada.")] } }
}

/** Returns the last end, or the first that is a failure. */
const follow = Effect.fnUntraced(function* (steps: ReadonlyArray<Step>) {
  const chat = yield* Chat.Chat
  let event: any
  for (const step of [...steps, "And now?", until("Message"), ended]) {
    if (typeof step === "string") yield* chat.send("7", step)
    else if (typeof step === "function") yield* step(chat, event)
    else {
      const isFailure = ({ _tag, end }: any) => _tag === "Ended" && !["Answered", "Stopped", "Suspended"].includes(end)
      const isNext = (one: any) => isFailure(one) || (one._tag === step.until && one.end !== "Suspended")
      const events = chat.events("7", event === undefined ? {} : { after: event.cursor })
      event = (yield* events.pipe(Stream.filter(isNext), Stream.take(1), Stream.runCollect))[0]
      if (isFailure(event)) break
    }
  }
  return event as { readonly end: string; readonly why?: string }
})

/** Plays one chat. Returns what went wrong, if anything did. */
export const play = Effect.fnUntraced(function* (
  { lines = [], options, runs = [], steps = ["Go", ended] }: Script,
  server: string,
  format: Format,
  model: (url: string) => Layer.Layer<LanguageModel.LanguageModel>
) {
  ran = []
  const { statuses, url } = yield* prompter(server, format, (_, n) => (n < lines.length ? lines[n]! : "Done."))
  const layer = Chat.layer({
    host: Chat.local(SqliteLog.make(":memory:")),
    tools,
    prompt: [system("Be brief.")],
    ...options
  })
  const { end, why = "" } = yield* follow(steps).pipe(
    Effect.timeoutOrElse({ duration: "60 seconds", orElse: () => Effect.succeed({ end: "no end", why: "" }) }),
    Effect.provide(layer),
    Effect.provide(model(url))
  )
  const isRight = end === "Answered" && ran.sort().join() === runs.slice(0, format.isSingle ? 1 : undefined).join()
  return {
    statuses,
    fault: isRight ? undefined : `${end}, ran [${ran.join()}] ${why.replaceAll(/\s+/g, " ").slice(-300)}`
  }
}, Effect.scoped)
