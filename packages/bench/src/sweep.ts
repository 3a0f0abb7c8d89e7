/**
 * `npm run bench sweep` measures the CPU time of `Sweep.everyStep` over a job that pays an invoice: an agent
 * reads it, a person approves, two writes follow in an atomic scope, and then a mail.
 */
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

const Invoice = Schema.Struct({ invoice: Schema.String })
const Extract = Agent.make("extract", { instructions: "Read the invoice.", output: Invoice })
const model = ScriptedModel.byPlace(['{"invoice":"7"}'])

const payInvoice = Effect.fnUntraced(function* (calls: Array<string>) {
  const describe = (name: string, contract: Contract.Contract) => ({
    parameters: Invoice,
    contract,
    handler: () => Effect.map(Effect.sleep(20), () => calls.push(name))
  })
  const Check = Tool.make("check", { ...describe("check", Contract.readOnly), approval: "always" })
  const Post = Tool.make("post", { ...describe("post", Contract.request()), compensate: () => Effect.void })
  const Pay = Tool.make("pay", describe("pay", Contract.once(["invoice"])))
  const Mail = Tool.make("mail", describe("mail", Contract.irreversible))
  const invoice = yield* Effect.provide(Extract.run("Invoice 7"), model)
  yield* Fanout.call(Check, invoice)
  yield* Fanout.atomic(Effect.andThen(Fanout.call(Post, invoice), Fanout.call(Pay, invoice, { final: true })))
  yield* Fanout.call(Mail, invoice)
})

let runs = 0
const sweep = Sweep.everyStep({
  setup: Effect.sync(() => ({ calls: [] as Array<string>, log: Log.memory() })),
  program: ({ calls, log }) => {
    const job = Session.run(payInvoice(calls), { id: "job", log, drain: 0, onInterrupt: "handOver" })
    return Effect.catchTag(job, "Suspended", ({ questions }) =>
      Effect.andThen(
        Effect.forEach(questions, ({ id }) => Session.answer(log, "job", id, true)),
        job
      )
    )
  },
  invariant: ({ calls }, _, { step }) => {
    runs++
    return step > 0 || calls.join() === "check,post,pay,mail"
  }
})

const before = process.cpuUsage()
const { steps } = await Effect.runPromise(sweep)
const { system, user } = process.cpuUsage(before)
console.log(`${steps} steps, ${runs} runs, ${((user + system) / 1e6).toFixed(1)} s of CPU time`)
