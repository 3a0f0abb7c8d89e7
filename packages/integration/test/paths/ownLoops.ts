/**
 * The paths of a loop on `effect/ai`, with a named conversation. Each message of the user is a request of its own.
 */
import { Agent, AiTools, ScriptedModel } from "@toolscope/agent"
import { Authorize, Inbox, Log, Plan, Questions } from "@toolscope/core"
import { Chat, type Prompt, Tool, Toolkit } from "effect/ai"
import type * as Duration from "effect/Duration"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { direct, sentOf } from "./chats.ts"
import { type Call, type Path, settle, type Setup, type Spec, toolOf } from "./path.ts"

type Loop = (setup: Setup, ask: Effect.Effect<boolean>) => Effect.Effect<unknown, unknown, any>

const chatWith = Effect.fnUntraced(function* (toolkit: Toolkit.Toolkit<any>, ask: Effect.Effect<boolean>) {
  const chat = yield* Chat.fromPrompt("Do it")
  const { content } = yield* chat.generateText({ prompt: [], toolkit })
  const replies = yield* Effect.forEach(
    content.filter((part) => part.type === "tool-approval-request"),
    ({ approvalId }) =>
      Effect.map(ask, (approved) => ({ type: "tool-approval-response" as const, approvalId, approved }))
  )
  yield* chat.generateText({ prompt: replies.length === 0 ? [] : [{ role: "tool", content: replies }], toolkit })
})

export const toToolkit: Loop = ({ tools }, ask) => {
  const { layer, toolkit } = AiTools.toToolkit(tools.map(toolOf))
  return Effect.provide(chatWith(toolkit, ask), layer)
}

const declare = (spec: Spec, failureMode: Tool.FailureMode) =>
  Tool.make(spec.name, {
    parameters: Schema.Struct({
      id: Schema.String.check(Schema.isPattern(/^[^#]*$/)),
      note: Schema.optionalKey(Schema.String)
    }),
    success: Schema.Unknown,
    failure: Schema.String,
    failureMode,
    needsApproval: spec.approval !== undefined,
    ...(spec.toModelOutput && {
      toModelOutput: (value: unknown) => [{ type: "text", text: spec.toModelOutput!(value) }] as never
    })
  }).annotate(AiTools.Contract, toolOf(spec).contract)

/** As an application would, this declares the errors that a model may read. */
const handle = (spec: Spec, limit: Limit) => (params: never) => {
  let value: unknown
  const { handler, timeout } = toolOf({ ...spec, execute: async (...given) => (value = await spec.execute(...given)) })
  return limit(
    Effect.flatMap(handler, (run) => run(params)),
    timeout ?? Infinity
  ).pipe(
    Effect.map(() => value),
    Effect.mapError((error) => (spec.contract.effect === "none" ? String(error) : error))
  )
}

type Limit = (work: Effect.Effect<unknown, unknown, unknown>, timeout: Duration.Input) => typeof work

const withKit =
  (failureMode: Tool.FailureMode, limit: Limit, isGuarded: boolean): Loop =>
  ({ tools }, ask) => {
    const kit = Toolkit.make(...tools.map((spec) => declare(spec, failureMode)))
    const handlers = kit.toLayer(Object.fromEntries(tools.map((spec) => [spec.name, handle(spec, limit)])) as never)
    return Effect.provide(chatWith(kit, ask), isGuarded ? handlers.pipe(AiTools.guarded(kit)) : handlers)
  }

/** Each handler has a timeout of its own. */
export const guarded: Loop = withKit("return", Effect.timeout, true)

const underRunCalls =
  (loop: Loop): Loop =>
  (setup, ask) =>
    loop(setup, ask).pipe(
      AiTools.runCalls({
        timeout: setup.tools.find(({ timeout }) => timeout !== undefined)?.timeout,
        ...(setup.isAtomic === true && { plan: (calls) => Plan.atomic(Plan.all(calls.map(({ plan }) => plan))) })
      })
    )

/** A stop aborts the signal of these handlers, which then wait for their promise, as `Attempt.tryPromise` does. */
const awaited: Limit = (work) => Effect.uninterruptible(work)

export const runCalls: Loop = underRunCalls(withKit("error", awaited, false))
export const guardedInRunCalls: Loop = underRunCalls(withKit("return", awaited, true))
export const ownInRunCalls: Loop = underRunCalls(toToolkit)

export const agentRuns: Loop = (setup) =>
  Agent.run({
    prompt: "Do it",
    ...direct.options(setup.tools.map(toolOf), setup),
    ...(setup.resultLimits && { resultLimits: setup.resultLimits })
  })

export const named = (loop: Loop, hasLog: boolean): Path => ({
  hasLog,
  asEffect: (setup, calls) => {
    const model = ScriptedModel.layer(({ content }) => {
      setup.answer?.onAnswer()
      return content.at(-1)!.role === "user" ? calls : "Done."
    })
    const answer = loop(setup, Effect.succeed(true)).pipe(
      AiTools.conversation(crypto.randomUUID()),
      Effect.provide(hasLog ? Layer.merge(model, Log.layerMemory) : model)
    )
    return { answer, continues: false }
  },
  open: async (setup) => {
    const [name, log] = [crypto.randomUUID(), Log.memory()]
    let stop = new AbortController()
    const open: Array<(approved: boolean) => void> = []
    const ask = Effect.promise(() => new Promise<boolean>((resolve) => open.push(resolve)))
    const services = Layer.mergeAll(
      Questions.answering(({ id }, { answer }) => Effect.flatMap(ask, (approved) => answer(id, approved))),
      hasLog ? Layer.succeed(Log.Current, log) : Layer.empty,
      setup.authorize === undefined ? Layer.empty : Authorize.layer(setup.authorize as Authorize.Rule)
    )
    let read = ""
    const modelOf = (calls: ReadonlyArray<Call>) =>
      ScriptedModel.layer(({ content }: Prompt.Prompt) => {
        read += JSON.stringify(content.flatMap(sentOf))
        return content.at(-1)!.role === "user" ? calls : "Done."
      })
    return {
      turn: (...calls) => {
        read = ""
        if (stop.signal.aborted) stop = new AbortController()
        const answer = loop(setup, ask).pipe(
          AiTools.conversation(name, { holdRepeats: setup.asksRepeats === true ? "ask" : true }),
          Effect.provide([services, modelOf(calls)]),
          // a loop that refuses its tools asks no model, so show the reason to the rule
          Effect.tapCause((cause) =>
            Effect.sync(
              () => (read += /has once, and needs a log|give \w+ a pattern/.exec(Cause.pretty(cause))?.[0] ?? "")
            )
          )
        )
        Effect.runFork(answer as Effect.Effect<unknown>, { signal: stop.signal })
        return settle()
      },
      read: () => read,
      stop: () => (stop.abort(), settle()),
      approve: (isApproved) => (open.pop()!(isApproved), settle()),
      ...(hasLog && { log, inbox: async () => (await Effect.runPromise(Inbox.list(log))).items }),
      [Symbol.asyncDispose]: () => (stop.abort(), settle())
    }
  }
})
