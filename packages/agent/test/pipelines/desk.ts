/** A model that echoes its input, tools with a ledger, and the parts of a batch. Time is virtual. */
import { it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { type Budget, Contract, Log, Session, Tool } from "@toolscope/core"
import { Cause, Effect, Logger, Schema } from "effect"
import { LanguageModel, type Prompt } from "effect/ai"

const inputOf = ({ content }: Prompt.Prompt): string => {
  const [part] = content.find((message) => message.role === "user")!.content
  return part?.type === "text" ? part.text : ""
}

export const makeDesk = () => {
  const asked: Array<string> = []
  const mails: Array<string> = []
  const warnings: Array<string> = []
  const provider = { trouble: (_input: string): ScriptedModel.Turn | undefined => undefined }
  const script = (prompt: Prompt.Prompt): ScriptedModel.Turn => {
    const input = inputOf(prompt)
    const [first] = prompt.content
    asked.push(input)
    const mustCall = first?.role === "system" && prompt.content.at(-1)!.role === "user"
    return (
      provider.trouble(input) ??
      (mustCall ? [{ call: first.content, params: { task: input } }] : { text: input, after: 100 })
    )
  }
  const modelAt = (usd: number) =>
    Agent.priced(ScriptedModel.layer(script), { ceiling: { usd }, charge: () => ({ usd }) })
  const mailing = (millis: number, more: { readonly cost?: Budget.Amounts; readonly approval?: "always" } = {}) =>
    Tool.make("mail", {
      parameters: Schema.Struct({ task: Schema.String }),
      contract: Contract.request(),
      handler: ({ task }) =>
        Effect.delay(
          Effect.sync(() => void mails.push(task)),
          millis
        ),
      ...more
    })
  return { asked, mailing, mails, modelAt, provider, warnings }
}

export type Desk = ReturnType<typeof makeDesk>
export type Work<A = unknown> = Effect.Effect<A, unknown, any>

/** Each answer costs one dollar and 15 tokens. */
export const test = (name: string, body: (desk: Desk) => Generator<Work, void>): void =>
  it.live(name, () => {
    const desk = makeDesk()
    const logger = Logger.make(({ message }) => desk.warnings.push(String(message)))
    const services = [desk.modelAt(1), Log.layerMemory, Logger.layer([logger])] as const
    return Effect.provide(
      Effect.gen(() => body(desk)),
      [...services]
    ) as Effect.Effect<void, unknown>
  })

export const Echo = Agent.make("echo", { model: { retries: 0 } })

/** An agent that calls this tool once. */
export const calling = (name: string, tool: Tool.Any) => Agent.make(name, { instructions: tool.name, tools: [tool] })

export const direct = (prompt: string) => Effect.map(LanguageModel.generateText({ prompt }), ({ text }) => text)

export const reading = (
  work: Work,
  more: { readonly cost?: Budget.Amounts; readonly timeout?: number; readonly totalTimeout?: number } = {}
) => Tool.make("read", { contract: Contract.readOnly, handler: () => Effect.orDie(work), ...more })

export const composite = (work: () => Work) =>
  Tool.composite("all", { tools: [Echo], handler: () => Effect.orDie(work()) })

export const six = ["a", "b", "c", "d", "e", "f"]

export const each = <A>(work: (item: string) => Work<A>, concurrency = 3, items = six): Work<Array<A>> =>
  Effect.forEach(items, (item) => work(item), { concurrency })

export const jobs = <A>(work: (item: string) => Work<A>, concurrency = 3, items = six): Work<Array<A>> =>
  each((item) => Session.resumable(work(item), item, { drain: 500 }), concurrency, items)

export const dollars = (usd: number, more: Agent.LimitOptions = {}) =>
  Agent.withLimits({ ...more, budget: { costs: { usd } } })

/** The error or the defect. */
export const errorOf = (work: Work): Work<any> => Effect.map(Effect.flip(Effect.sandbox(work)), Cause.squash)
