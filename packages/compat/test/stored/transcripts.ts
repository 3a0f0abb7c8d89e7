/**
 * Jobs that pass what a model or its program has read to a stored call. Each was recorded at the approval of a letter
 * that quotes those words, so it diverges after a rewording. They belong to the records: add jobs, but change none.
 */
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { CodeMode } from "@toolscope/code"
import { Contract, Fanout, Refusal, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { did, ledger } from "./tools.ts"

const { irreversible, readOnly } = Contract
const compensable = Contract.make({ effect: "additive", compensate: () => did("cancel", undefined) })
const Text = Schema.Struct({ text: Schema.String })

const working = (name: string, contract: Contract.Contract) =>
  Tool.make(name, { contract, handler: () => did(name, "done") })
const failing = (name: string, contract: Contract.Contract, error: Error) =>
  Tool.fromPromise(name, { contract, execute: () => (ledger.push(name), Promise.reject(error)) })
const withStatus = (status: number) => Object.assign(new Error("No luck"), { status })

const Invalid = failing("invalid", irreversible, withStatus(422))
const Letter = Tool.make("letter", {
  parameters: Text,
  contract: irreversible,
  approval: "always",
  handler: ({ text }) => did(`letter ${text}`, "sent")
})
const Wire = Tool.make("wire", {
  contract: irreversible,
  approval: "always",
  handler: () => Effect.andThen(Effect.sleep("300 millis"), did("wire", "wired"))
})
const Archive = Tool.make("archive", { parameters: Text, contract: irreversible, handler: () => did("archive", "") })

const tools = [
  working("read", readOnly),
  working("write", irreversible),
  working("press", Contract.make({ effect: "additive", holdRepeats: false })),
  working("book", compensable),
  failing("missing", readOnly, new Error("No such order")),
  failing("offline", readOnly, new TypeError("fetch failed")),
  failing("plain", irreversible, new Error("No luck")),
  failing("refused", irreversible, new Refusal("No funds")),
  failing("lost", irreversible, withStatus(502)),
  failing("keyed", Contract.make({ effect: "additive", repeat: "keyed" }), withStatus(502)),
  Invalid,
  Tool.make("soldOut", { contract: readOnly, failure: Schema.String, handler: () => Effect.fail("sold out") }),
  Tool.make("crashes", { contract: irreversible, handler: () => Effect.die(new Error("oops")) }),
  Tool.make("slow", { contract: readOnly, timeout: "200 millis", handler: () => Effect.never }),
  Tool.make("hangs", { contract: irreversible, timeout: "200 millis", handler: () => Effect.never }),
  Tool.make("holds", { contract: compensable, timeout: "200 millis", handler: () => Effect.never }),
  Tool.make("long", { contract: readOnly, handler: () => Effect.succeed("ab ".repeat(200)) }),
  Tool.composite("nested", { tools: [Invalid], handler: () => Effect.orDie(Fanout.call(Invalid)) }),
  Archive
]

const call = (name: string, params: Schema.Json = {}) => ({ call: name, params })
const named = (...nodes: ReadonlyArray<object>) => nodes.map((node, i) => ({ id: `n${i}`, ...node }))
const plan = (plan: object) => [call("fanout", { plan } as Schema.Json)]
const once = (name: string) => [name, [call(name)]] as const
const repeated = (name: string, times: number) => [`${name}-again`, Array(times).fill(call(name))] as const

/** The calls of each job's model, one in a turn. */
const scripts: Record<string, ReadonlyArray<ReturnType<typeof call>>> = {
  ...Object.fromEntries([...tools.map(({ name }) => once(name)), once("unknown")]),
  ...Object.fromEntries(["write", "press", "lost", "plain", "keyed"].map((name) => repeated(name, 2))),
  ...Object.fromEntries(["read", "missing"].map((name) => repeated(name, 4))),
  unnamed: plan({ all: [call("read"), call("write")] }),
  faulty: plan({ atomic: { all: named(call("write"), call("unknown")) } }),
  partly: plan({ all: named({ settled: call("missing") }, call("write")) }),
  race: plan({ firstSuccess: named(call("slow"), call("read")) }),
  undone: plan({ atomic: { all: named(call("book"), call("holds")) } })
}

const report = (script: string, greeting: string) =>
  Effect.gen(function* () {
    const model = ScriptedModel.byPlace([...scripts[script]!.map((one) => [one]), "Over to you."])
    const options = { prompt: "Help", tools, resultLimits: { call: 500 } }
    const { history } = yield* Effect.provide(Agent.run(options), model)
    const parts = history.content.flatMap((message) => (message.role === "tool" ? message.content : []))
    const text = JSON.stringify(parts.map((part) => ("result" in part ? part.result : null)))
    yield* Fanout.call(Archive, { text })
    return yield* Fanout.call(Letter, { text: greeting + text })
  })

const quoting = (name: string, greeting = "") =>
  `tools.${name}().catch((error) => tools.letter({ text: ${JSON.stringify(greeting)} + error.message }))`
const program = (source: string) => CodeMode.run(`return await ${source}`, [...tools, Letter, Wire])

/** `greeting` changes the program. A job whose name ends in `wire` has a payment under way when its replay reaches the letter. */
export const jobs: Record<string, (greeting: string) => Effect.Effect<unknown, unknown>> = {
  ...Object.fromEntries(Object.keys(scripts).map((name) => [name, (greeting: string) => report(name, greeting)])),
  "beside-wire": (greeting) => Effect.all([Fanout.call(Wire), report("missing", greeting)], { concurrency: 2 }),
  "code-invalid": (greeting) => program(quoting("invalid", greeting)),
  "code-lost": (greeting) => program(quoting("lost", greeting)),
  "code-beside-wire": (greeting) => program(`Promise.all([tools.wire(), ${quoting("invalid", greeting)}])`)
}

/** Its model runs a program that quotes an error, in its turn or in the background. */
export const desk = (log: Chat.Store, inBackground: boolean) => {
  const code = [CodeMode.tool([Invalid, Letter])]
  const model = ScriptedModel.byPlace([
    [call("run_code", { code: `return await ${quoting("invalid")}` })],
    "Yes.",
    "Yes."
  ])
  const host = Chat.local(Effect.succeed(log))
  const serviceName = inBackground ? "background" : "turn"
  const offered = inBackground ? { tools: [], background: code } : { tools: code }
  return Effect.provide(Chat.make({ host, serviceName, ...offered }), model)
}

export const chats = { turn: false, background: true }

export const record = (log: Chat.Store) =>
  Effect.gen(function* () {
    for (const [id, job] of Object.entries(jobs)) {
      const end = yield* Effect.flip(Session.run(job(""), { id, log }))
      if (Object(end)._tag !== "Suspended") return yield* Effect.die(end)
    }
    for (const [id, inBackground] of Object.entries(chats))
      yield* Effect.gen(function* () {
        const chat = yield* desk(log, inBackground)
        yield* chat.send(id, "Help")
        yield* Stream.runDrain(Stream.takeUntil(chat.events(id), ({ _tag }) => _tag === "Asked"))
        yield* Effect.sleep("1 second")
      }).pipe(Effect.scoped)
  })
