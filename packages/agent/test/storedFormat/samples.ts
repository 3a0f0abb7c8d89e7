/**
 * Makes the source write the stored values that no program of `record.ts` leaves in its log. `golden/0.11.0/samples.json` holds what that
 * release wrote, with placeholders for the names of its machine.
 */
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import { workRowsMailboxOf } from "@toolscope/core/internal/shared/chats"
import { LanguageModel, Prompt, Response } from "effect/ai"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import { toLateNoticeParts } from "../../src/internal/provider/prompt/lateResults.ts"
import { markThinkingDropped } from "../../src/internal/provider/workarounds/thinking.ts"
import { refusal } from "../runCalls/mailroom.ts"

type Sampler = Effect.Effect<ReadonlyArray<unknown>, unknown, any>

const partOptions: Sampler = Effect.sync(() => {
  const late = Prompt.makePart("tool-result", {
    id: "build",
    name: "build",
    isFailure: false,
    result: "built",
    providerExecuted: false
  })
  const answer = markThinkingDropped(Response.makePart("text", { text: "Hi" }))
  return [toLateNoticeParts([late])[0]!.options["toolscope"], answer.metadata["toolscope"]]
})

/** Runs the agent as a job, and lists the events of its ticks. */
const listEvents = Effect.fnUntraced(function* (agent: Effect.Effect<unknown, unknown, any>) {
  const log = Log.memory()
  yield* Effect.exit(Session.run(agent, { id: "job", log }))
  const ticks: ReadonlyArray<any> = yield* log.read("job")
  return ticks.flatMap(({ parts }) => parts).flatMap(({ events }) => events)
})

const failsAfterText = Layer.effect(
  LanguageModel.LanguageModel,
  LanguageModel.make({
    generateText: () => Effect.die("the agent streams"),
    streamText: () =>
      Stream.concat(
        Stream.make({ type: "text-start", id: "1" } as const, { type: "text-delta", id: "1", delta: "Once" } as const),
        Stream.fail(refusal("no more").fail)
      )
  })
)

const tallies: Sampler = Effect.gen(function* () {
  const agent = Stream.runDrain(Agent.stream({ prompt: "Go", tools: [] }))
  const answered = yield* listEvents(Effect.provide(agent, ScriptedModel.layer(["Hi."])))
  const failed = yield* listEvents(Effect.provide(agent, failsAfterText))
  return [...answered, ...failed].flatMap(({ tally }) => tally ?? [])
})

const loaderValues: Sampler = Effect.gen(function* () {
  const Extra = Tool.make("extra", { contract: Contract.readOnly, handler: () => Effect.succeed("extra") })
  const agent = Agent.run({ prompt: "Go", tools: [Agent.loader("more", { tools: [Extra] })] })
  const events = yield* listEvents(Effect.provide(agent, ScriptedModel.layer([[{ call: "more" }], "Done."])))
  // the model's two answers surround the loader's value
  return [events.filter(({ type }) => type === "ended").at(-2).end.json]
})

/** Reads the row of a chat while its model writes. */
const workRecords: Effect.Effect<ReadonlyArray<any>, unknown, any> = Effect.gen(function* () {
  const log = Log.memory()
  const chat = yield* Chat.make({ host: Chat.local(Effect.succeed(log as never)), tools: [] })
  yield* chat.send("c", "Hi")
  yield* Effect.sleep(10)
  return (yield* log.mail!(workRowsMailboxOf("Chat"))).flatMap(({ reply }) => ("answer" in reply ? [reply.answer] : []))
}).pipe(Effect.scoped, Effect.provide(ScriptedModel.layer([{ after: "1 hour" }])))

/** By frozen type. */
export const samplers: Readonly<Record<string, Sampler>> = {
  PartOptions: partOptions,
  Tally: tallies,
  LoaderValue: loaderValues,
  WorkRecord: workRecords,
  LeaseHolder: Effect.map(workRecords, (rows) => rows.map(({ holder }) => JSON.parse(holder)))
}
