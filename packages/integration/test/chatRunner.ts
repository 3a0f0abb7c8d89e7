/**
 * A runner with the `Chat` service: `node chatRunner.ts DATABASE PORT LEDGER`. It hangs in the middle of whatever a chat asks of it, so that its
 * parent can kill it there. The parent builds the same service with `hangs: false`.
 */
import { Chat, ScriptedModel } from "@toolscope/agent"
import { ChatHost, Runner } from "@toolscope/cluster"
import { Contract, Tool } from "@toolscope/core"
import { LanguageModel } from "effect/ai"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import { appendFileSync } from "node:fs"

export const chatsOn = (database: string, port: number, ledger: string, hangs: boolean) => {
  const tool = (name: string, contract: Contract.Contract, approval: "always" | "never" = "never") =>
    Tool.make(name, {
      contract,
      approval,
      handler: () =>
        Effect.andThen(
          Effect.sync(() => appendFileSync(ledger, `${name}\n`)),
          hangs ? Effect.never : Effect.succeed("done")
        )
    })
  const script = ScriptedModel.layer(({ content }) => {
    const last = content.at(-1)!
    const text = last.role === "user" && last.content.at(-1)!.type === "text" ? JSON.stringify(last.content) : ""
    const [, call] = /Call (\w+)/.exec(text) ?? []
    return call !== undefined ? [{ call }] : text.includes("Write") ? "One two three." : "Fine."
  })
  const hanging = Effect.map(Effect.service(LanguageModel.LanguageModel), (model) => ({
    ...model,
    streamText: (options: { readonly prompt: string }) =>
      Stream.tap(model.streamText(options), (part) =>
        hangs && part.type === "text-delta" && part.delta === "three." ? Effect.never : Effect.void
      )
  }))
  return Chat.layer({
    host: ChatHost.make,
    tools: [tool("pay", Contract.irreversible), tool("sign", Contract.irreversible, "always")],
    background: [tool("build", Contract.readOnly), tool("ship", Contract.irreversible)]
  }).pipe(
    Layer.provide(Layer.provide(Layer.effect(LanguageModel.LanguageModel, hanging), script)),
    Layer.provideMerge(Runner.postgres(database, { address: { host: "127.0.0.1", port }, lease: "6 seconds" }))
  )
}

if (process.argv[1] === import.meta.filename) {
  const [database, port, ledger] = process.argv.slice(2) as [string, string, string]
  const main = Effect.gen(function* () {
    const chat = yield* Chat.Chat
    process.on("message", ([id, text]: [string, string]) => void Effect.runFork(chat.send(id, text)))
    process.on("disconnect", () => process.exit())
    process.send!("up")
    return yield* Effect.never
  })
  await Effect.runPromise(Effect.provide(main, chatsOn(database, Number(port), ledger, true)))
}
