/**
 * Logs that releases have written. `golden/RELEASE/NAME.json` lists the ticks of the session `golden`, and never changes.
 */
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { readFileSync } from "node:fs"
import { suspendedBy } from "./chats.ts"

/** Each golden session ends with a call of this tool, and is suspended at its approval. */
const Confirm = Tool.make("confirm", {
  contract: Contract.irreversible,
  approval: "always",
  handler: () => Effect.succeed("confirmed")
})

/** Continues a session that a release left waiting for an approval, approves it, and returns the end. `script` has the answers that the log lacks. */
export const continueGolden = (
  name: string,
  tools: ReadonlyArray<Tool.Any>,
  script: ScriptedModel.Script = ["Done."]
) =>
  Effect.gen(function* () {
    const ticks = JSON.parse(
      readFileSync(new URL(`golden/${name}.json`, import.meta.url), "utf8")
    ) as Array<Schema.Json>
    const log = Log.memory()
    ticks.forEach((yield* log.open("golden")).append)
    const agent = Agent.run({ prompt: "go", tools: [...tools, Confirm] })
    const run = Effect.provide(Session.run(agent, { id: "golden", log }), ScriptedModel.layer(script))
    const [approval] = suspendedBy(yield* Effect.flip(run))
    yield* Session.answer(log, "golden", approval!.id, true)
    return yield* run
  })
