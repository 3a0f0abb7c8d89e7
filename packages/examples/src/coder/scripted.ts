/**
 * The coding agent with a scripted model, as the demo starts it: `node scripted.ts FOLDER LOG`.
 */
import { ScriptedModel } from "@toolscope/agent"
import * as Effect from "effect/Effect"
import type { Prompt } from "effect/ai"
import { coder } from "./app.ts"

const shell = (command: string): ScriptedModel.ScriptedCall => ({ call: "shell", params: { command } })

const wait = [{ call: "toolscope_wait" }]
const edit = { call: "edit", params: { path: "price.js", find: "Math.floor", put: "Math.round" } }

/** Answers by what the conversation holds, so that it does not depend on the machine's speed. */
const answer = ({ content }: Prompt.Prompt): ScriptedModel.Turn => {
  const has = (text: string): boolean => JSON.stringify(content).includes(text)
  if (has("Commit")) {
    if (!has("git commit")) return [shell("git commit -qam 'Round prices' && git log --format=%s -1")]
    return has("These processes have ended") ? "Committed. The dev server ended with the restart." : "Committed."
  }
  if (has("Run the soak")) return has("npm run soak") ? wait : [shell("npm run soak")]
  if (!has("npm test")) return [shell("npm run dev > dev.log 2>&1 &"), shell("npm test")]
  if (!has("1 failed")) return wait
  if (!has("Math.floor")) return [{ call: "read", params: { path: "price.js" } }]
  if (!has("Leave the tests")) return "Shall I change the test or the code?"
  if (!has("Math.round")) return { text: "As you say: I change the code.", calls: [edit, shell("npm test")] }
  return has("0 failed") ? "Prices are now rounded, and the tests pass." : wait
}

const [folder, log] = process.argv.slice(2)
await Effect.runPromise(Effect.provide(coder(folder!, log!), ScriptedModel.layer(answer)))
