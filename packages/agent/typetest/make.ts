import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { Authorize, Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import { Context, Effect, ExecutionPlan, type Layer, Schema, type Stream } from "effect"
import { type LanguageModel, Prompt } from "effect/ai"
import { same } from "../../core/typetest/expect.ts"

type Model = LanguageModel.LanguageModel
class Bank extends Context.Service<Bank, number>()("Bank") {}
class Keys extends Context.Service<Keys, string>()("Keys") {}
declare const remote: Layer.Layer<Model, never, Keys>
declare const flaky: Layer.Layer<Model, "no key">

const Pay = Tool.make("pay", {
  parameters: Schema.Struct({ id: Schema.Int }),
  contract: Contract.irreversible,
  handler: () => Effect.service(Bank)
})

export const text = Agent.make("text").run("Hi")
same<typeof text, Effect.Effect<string, Agent.Failure, Model>>(true)

const Clerk = Agent.make("clerk", { tools: [Pay], input: Schema.Struct({ id: Schema.Int }), output: Schema.Boolean })
export const typed = Clerk.run({ id: 1 })
same<typeof typed, Effect.Effect<boolean, Agent.Failure, Bank | Model>>(true)
// @ts-expect-error the input is no text
export const wrong = Clerk.run("Hi")

export const own = Agent.make("own", { tools: [Pay], languageModel: remote }).run("Hi")
same<Effect.Services<typeof own>, Bank | Keys>(true)

export const nested = Agent.make("boss", {
  tools: [Clerk, Agent.make("inline")],
  languageModel: ScriptedModel.layer([])
}).run("Hi")
same<Effect.Services<typeof nested>, Bank | Model>(true)

export const raced = Fanout.run(Plan.firstSuccess([Plan.call(Clerk, { id: 1 })]))
same<[Effect.Success<typeof raced>, Effect.Services<typeof raced>], [boolean, Bank | Model]>(true)

export const caught = Effect.catchTag(text, "AgentFailure", () => Effect.succeed(""))
same<Effect.Error<typeof caught>, never>(true)
export const byReason = Effect.catchReason(text, "AgentFailure", "TurnsExceeded", ({ looseEnds, maxTurns }) =>
  Effect.succeed(maxTurns + looseEnds.length)
)
same<Effect.Success<typeof byReason>, string | number>(true)
same<Extract<Agent.Reason["_tag"], "Answered">, never>(true)

const tools: Tool.List<Bank> = [Pay]
export const listed = Agent.run({ prompt: "Hi", tools })
same<Effect.Services<typeof listed>, Bank | Model>(true)
// @ts-expect-error the list would hide the bank
export const hiding: Tool.List = [Pay]

export const models = Agent.fallback(ExecutionPlan.make({ provide: Agent.priced(remote, {}) }, { provide: flaky }))
same<typeof models, Layer.Layer<Model, "no key", Keys>>(true)
// @ts-expect-error the plan provides no model
export const noModel = Agent.fallback(ExecutionPlan.make({ provide: Log.layerMemory }))

export const stored = text.pipe(Session.run({ id: "a" }))
same<Effect.Services<typeof stored>, Model | Log.Current>(true)
same<Effect.Error<typeof stored>["_tag"], "AgentFailure" | "Suspended" | "Stopped" | "Diverged" | "LogError">(true)
export const withLog = text.pipe(Session.run({ id: "a", log: Log.memory() }))
same<Effect.Services<typeof withLog>, Model>(true)

export const job = text.pipe(Session.resumable("a", { owner: "ada" }))
same<typeof job, typeof stored>(true)

export const events = Clerk.stream({ id: 1 })
same<typeof events, Stream.Stream<Agent.Event | Agent.Output<boolean>, Agent.Failure, Bank | Model>>(true)

export const seeing = Agent.make("a", { input: Prompt.Prompt, languageModel: flaky }).run(Prompt.make("Hi"))
same<typeof seeing, Effect.Effect<string, Agent.Failure>>(true)

export const instructed = Agent.make("a", { instructions: Effect.service(Keys) }).run("Hi")
same<Effect.Services<typeof instructed>, Keys | Model>(true)
export const byInput = Agent.make("a", {
  input: Schema.Int,
  instructions: (id) => Keys.useSync((key) => key + id.toFixed()),
  authorize: ({ tool }) => Bank.useSync((euros) => (euros > tool.length ? "allow" : "deny"))
}).run(1)
same<Effect.Services<typeof byInput>, Bank | Keys | Model>(true)
export const plain = Agent.make("a", { instructions: (task) => task.trim(), authorize: Authorize.required }).run("Hi")
same<typeof plain, typeof text>(true)

const authorize = () => Keys.useSync(() => "allow" as const)
export const ruled = Agent.run({ prompt: "Hi", tools: [], authorize })
same<Effect.Services<typeof ruled>, Keys | Model>(true)
export const ruledStream = Agent.stream({ prompt: "Hi", tools: [], authorize })
same<Stream.Services<typeof ruledStream>, Keys | Model>(true)
export const ruledCall = Fanout.call(Pay, { id: 1 }, { authorize })
same<Effect.Services<typeof ruledCall>, Bank | Keys>(true)
declare const host: Effect.Effect<Chat.Host>
export const ruledChat = Chat.layer({ host, tools: [], authorize })
same<Layer.Services<typeof ruledChat>, Keys | Model>(true)

const Hasty = Agent.make("hasty", { timeout: "1 second", instructions: (task) => task.trim() })
export const called = Fanout.call(Hasty, "Hi")
same<[typeof Hasty.run, typeof Hasty.stream], [never, never]>(true)
