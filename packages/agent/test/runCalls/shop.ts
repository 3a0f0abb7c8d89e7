/**
 * A loop of the application's own on `effect/ai`, as an Effect and as a Stream, and the shop that it calls.
 */
import { AiTools, ScriptedModel } from "@toolscope/agent"
import { Contract } from "@toolscope/core"
import { type Chat, type Prompt, type Response, Tool, Toolkit } from "effect/ai"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as TestClock from "effect/testing/TestClock"

export class Http extends Schema.TaggedError<Http>()("Http", { status: Schema.Number }) {}

export const fails = (status: number) => Effect.fail(new Http({ status }))
export const shape = {
  parameters: Schema.Struct({ order: Schema.String.check(Schema.isPattern(/^\w+$/)) }),
  success: Schema.String,
  failure: Http
}
export const paying = Contract.make({ effect: "destructive", isAnswer: Contract.isPlainRefusal })
export const call = (name: string, order: unknown = "1") => ({ call: name, params: { order } })

export const declare = (name: string, contract: Contract.Contract, more: object = {}): Tool.Any =>
  Tool.make(name, { ...shape, ...more }).annotate(AiTools.Contract, contract)

type Handler = (params: any, context: Toolkit.HandlerContext<any>) => Effect.Effect<unknown, unknown, any>

/** `did` lists the calls that have reached a handler. */
export const makeShop = (...tools: ReadonlyArray<readonly [Tool.Any, Handler?]>) => {
  const did: Array<string> = []
  const toolkit: Toolkit.Toolkit<any> = Toolkit.make(...tools.map(([tool]) => tool))
  const noting =
    (name: string, handler: Handler = () => Effect.succeed("done")): Handler =>
    (params, context) =>
      Effect.suspend(() => (did.push(name), handler(params, context)))
  const handlers = toolkit.toLayer(
    Object.fromEntries(tools.map(([{ name }, handler]) => [name, noting(name, handler)])) as never
  )
  return { did, handlers, toolkit }
}

export type Parts = ReadonlyArray<Response.AnyPart>
export type Around = (loop: any) => any
export interface Request {
  readonly toolkit: any
  readonly prompt?: Prompt.RawInput
  readonly concurrency?: number
}

/** Each answers one message in up to `steps` generations, and returns all their parts. */
export type Reply = (
  chat: Chat.Chat,
  request: Request,
  around: Around,
  steps?: number
) => Effect.Effect<Parts, any, any>

const asEffect: Reply = (chat, { prompt = "Go", ...request }, around, steps = 1) =>
  Effect.gen(function* () {
    const parts: Array<Response.AnyPart> = []
    for (let step = 0; step < steps; step++) {
      const { content, toolCalls, toolResults } = yield* chat.generateText({
        ...request,
        prompt: step === 0 ? prompt : []
      })
      parts.push(...content)
      if (toolCalls.length === 0 || toolResults.length < toolCalls.length) break
    }
    return parts
  }).pipe(around)

const asStream: Reply = (chat, { prompt = "Go", ...request }, around, maxSteps = 1) =>
  Stream.runCollect(around(chat.streamText({ ...request, prompt, maxSteps }))) as never

export const forms = [
  ["an Effect", asEffect],
  ["a Stream", asStream]
] as const

export const resultsIn = (parts: Parts) =>
  parts
    .filter(
      (part): part is Response.ToolResultPart<string, any, any> => part.type === "tool-result" && !part.preliminary
    )
    .toSorted((a, b) => a.id.localeCompare(b.id))

/** Everything that a model reads of each call. */
export const readIn = (parts: Parts) =>
  resultsIn(parts).map(({ encodedResult, modelOutput }) => JSON.stringify(modelOutput ?? encodedResult))

export const script = (...turns: ReadonlyArray<ScriptedModel.Turn>) => ScriptedModel.layer(turns)

/** Runs an Effect while virtual time passes. */
export const inTime = <A>(effect: Effect.Effect<A, any, any>): Effect.Effect<A, any> =>
  Effect.gen(function* () {
    const fiber = yield* Effect.forkChild(effect as Effect.Effect<A, any>)
    for (let step = 0; step < 400 && fiber.pollUnsafe() === undefined; step++) yield* TestClock.adjust(500)
    return yield* Fiber.join(fiber)
  })

/** Runs a test with the warnings so far. */
export const withWarnings = (test: (warnings: Array<string>) => Effect.Effect<unknown, any, any>) => () => {
  const warnings: Array<string> = []
  const logger = Logger.layer([Logger.map(Logger.formatJson, (line) => warnings.push(line))])
  return inTime(Effect.provide(test(warnings), logger))
}

export const test = (body: (warnings: Array<string>) => Generator<Effect.Effect<any, any, any>, void, never>) =>
  withWarnings((warnings) => Effect.gen(() => body(warnings)))
