/** The programs whose logs are stored beside this file. Each uses only the API of 0.4, and has ended in an outage of `Writer`. */
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Authorize, Fanout } from "@toolscope/core"
import { Effect } from "effect"
import { Prompt } from "effect/ai"
import { calling, down, makeOffice } from "../office.ts"

export const makePrograms = (writer: ScriptedModel.Turn) => {
  const { did, Pay } = makeOffice()
  const Writer = Agent.make("writer", { languageModel: ScriptedModel.layer([writer]) })
  const retried = (retry: (run: Effect.Effect<string, unknown>) => Effect.Effect<string, unknown>) => {
    const Clerk = Agent.make("clerk", { tools: [Pay], languageModel: calling("pay", down, "Paid").layer })
    return retry(
      Effect.suspend(() =>
        Effect.provide(
          Clerk.run("Pay"),
          Authorize.layer(() => "allow")
        )
      )
    )
  }
  const starts: Record<string, Effect.Effect<unknown, unknown>> = {
    mapped: retried((run) => Effect.retry(Effect.mapError(run, String), { times: 1 })),
    byHandWithNewRule: retried((run) => Effect.catch(run, () => run)),
    messages: Agent.make("reader", {
      input: Prompt.Prompt,
      tools: [Pay],
      languageModel: calling("pay", "Paid").layer
    }).run(Prompt.make("Pay")),
    misspelt: Fanout.call(Pay, {}, Object.fromEntries([["needsApproval", true]]))
  }
  return { did, program: (id: string) => Effect.andThen(starts[id]!, Writer.run("Reply")) }
}
