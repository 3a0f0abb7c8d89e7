/**
 * Shared by the tests of chats: a bank, a model that pays, and processes that end. Each `Session.run` stands for a process of its own.
 */
import { assert } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import type * as End from "@toolscope/agent/End"
import { Attempt, Contract, Log, type Question, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { Prompt } from "effect/ai"
import { calls } from "./support.ts"

/** The texts of people and of the model, and the places of results. */
export const said = ({ content }: Prompt.Prompt): ReadonlyArray<string> =>
  content.flatMap((message) =>
    message.role === "tool"
      ? ["(results)"]
      : message.role === "system"
        ? []
        : message.content.flatMap((part) => (part.type === "text" ? [part.text] : []))
  )

/** Everything but the reports, which end with their process. */
export const contentOf = ({ reports: _, ...end }: End.End) => ({ ...end, history: said(end.history) })

export const textOf = (end: End.End): string => (end._tag === "Answered" ? end.text : end._tag)

/** Pays whatever the last message names, under the ids of a provider that numbers calls anew in each request. */
export const payer = () =>
  ScriptedModel.make(({ content }) => {
    const last = content.at(-1)!
    const texts = last.role === "user" ? last.content.flatMap((part) => (part.type === "text" ? [part.text] : [])) : []
    return texts.length === 0 ? "Paid." : calls(...texts.map((to) => ["pay:0", "pay", { to }] as const))
  })

export const bank = (options: { readonly approval?: "always" } = {}) => {
  const payments: Array<readonly [key: string, to: string]> = []
  const Pay = Tool.make("pay", {
    parameters: Schema.Struct({ to: Schema.String }),
    contract: Contract.make({ effect: "additive", repeat: "keyed" }),
    handler: ({ to }) => Effect.map(Attempt.current, ({ idempotencyKey }) => void payments.push([idempotencyKey, to])),
    ...options
  })
  return { payments, tools: [Pay] }
}

export const chatIn = (log: Log.Log, options: Agent.Options<ReadonlyArray<Tool.Any>>, model = payer()) => {
  const run = Effect.provide(Session.run(Agent.run({ chat: true, ...options }), { id: "chat-1", log }), model.layer)
  const send = (text: string, options?: { readonly stop?: boolean }) => Agent.send(log, "chat-1", text, options)
  return { run, send, post: (text: string) => Effect.andThen(send(text), run), model }
}

export const suspendedBy = (error: unknown) => {
  const suspended = error as { readonly _tag: string; readonly questions: ReadonlyArray<Question.Question> }
  assert.strictEqual(suspended._tag, "Suspended", String(error))
  return suspended.questions
}

/** `memory`, as a process uses it that ends before its tick number `at`. Set `hasEnded` to `false` to start the next one. */
export const mortal = (memory: Log.Log, at: number) => {
  const process = { left: at, hasEnded: false }
  const log: Log.Log = {
    ...memory,
    open: (session) =>
      Effect.map(memory.open(session), (opened) => ({
        ...opened,
        append: (tick) => {
          if (process.left-- === 0) process.hasEnded = true
          if (!process.hasEnded) opened.append(tick)
        },
        // nothing continues in a process that has ended
        flush: Effect.suspend(() => (process.hasEnded ? Effect.never : opened.flush))
      }))
  }
  return { log, process }
}
