/** One process of a job in PostgreSQL. Prints its payment and its end. `then` is what the model does after the payment. */
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Session, Tool } from "@toolscope/core"
import { PostgresLog } from "@toolscope/durable"
import * as Console from "effect/Console"
import * as Effect from "effect/Effect"
import { down } from "../office.ts"

const [url, id, owner, then] = process.argv.slice(2) as [string, string, string, "fails" | "dies" | "answers"]
const Pay = Tool.make("pay", { contract: Contract.irreversible, handler: () => Console.log("paying") })
const model = ScriptedModel.layer(({ content }) => {
  if (content.length === 1) return [{ call: "pay" }]
  if (then === "dies") process.kill(process.pid, "SIGKILL")
  return then === "answers" ? "Paid" : down
})

await Agent.make("clerk", { tools: [Pay] })
  .run("Pay")
  .pipe(
    Session.resumable(id, { owner }),
    Effect.retry({ times: 1 }),
    Effect.provide([model, PostgresLog.layer(url)]),
    Effect.matchEffect({ onSuccess: Console.log, onFailure: ({ _tag }) => Console.log(_tag) }),
    Effect.runPromise
  )
