/**
 * The tools and the options with which `record.ts` wrote the fixtures, and with which the tests continue them.
 */
import { Agent, Chat, ChatRoutes, ScriptedModel } from "@toolscope/agent"
import { Attempt, Contract, Question, Tool } from "@toolscope/core"
import { asShellCommand } from "@toolscope/core/internal/shared/tools"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

export const owner = "ada"

/** `ran` names each tool whose handler has begun. */
export const makeShop = () => {
  const ran: Array<string> = []
  const tool = (
    name: string,
    contract: Contract.Contract,
    work: Effect.Effect<unknown, any, any>,
    more: object = {}
  ) => {
    const handler = () => Effect.suspend(() => (ran.push(name), work))
    return Tool.make(name, { contract, timeout: "1 hour", handler, ...more } as never) as Tool.Any
  }
  const after = (seconds: number, value: string) => Effect.as(Effect.sleep(seconds * 1_000), value)
  const progress = Attempt.progress({ done: 1, total: 2, message: "compiling", output: "line 1\n" })
  const withCurrency = Schema.Struct({
    euros: Schema.Int,
    currency: Schema.String.pipe(Schema.withDecodingDefaultKey(Effect.succeed("EUR")))
  })
  // the contract that `Shell` gives its commands, without a real process
  const ofShell = asShellCommand(Contract.command(), { update: (text) => text })
  const Price = tool("price", Contract.readOnly, Effect.succeed("5 euros"))
  const Wire = tool("wire", Contract.request(), Effect.never, { timeout: "1 second" })
  const tools = [
    Price,
    Wire,
    tool("pay", Contract.irreversible, Effect.succeed("paid"), {
      parameters: withCurrency,
      approval: "always",
      approvalExpires: "1 hour"
    }),
    tool("refund", Contract.irreversible, Effect.succeed("refunded"), {
      approval: "always",
      approvalExpires: "1 minute"
    }),
    tool("room", Contract.readOnly, Question.ask({ prompt: "Which room?", schema: Schema.String })),
    tool("mail", Contract.request(), Effect.succeed("sent")),
    tool("ship", Contract.irreversible, Effect.succeed(5), { success: Schema.String }),
    tool("manual", Contract.readOnly, after(3, "page ".repeat(900))),
    tool("secret", Contract.readOnly, Effect.succeed("1234"), { toModelOutput: () => "a PIN" }),
    tool("build", ofShell, Effect.andThen(progress, after(20, "built"))),
    tool("lint", ofShell, after(1, "clean")),
    tool("broken", Contract.readOnly, Effect.fail("out of order"), { failure: Schema.String }),
    tool("stuck", Contract.irreversible, Effect.uninterruptible(after(100, "late")), { timeout: "1 second" }),
    Agent.loader("more", { tools: [tool("extra", Contract.readOnly, Effect.succeed("extra"))] }),
    ChatRoutes.browserTool("locate", { contract: Contract.readOnly }),
    Agent.make("clerk", {
      description: "Asks for a price",
      input: Schema.Struct({}),
      tools: [Price],
      maxTurns: 1,
      languageModel: ScriptedModel.byPlace([{ text: "Let me see.", calls: [{ call: "price" }] }, "Five."])
    }),
    Agent.make("cashier", {
      description: "Wires money",
      input: Schema.Struct({}),
      tools: [Wire],
      languageModel: ScriptedModel.byPlace([[{ call: "wire" }], "Wired."])
    })
  ]
  const background = [
    tool("report", Contract.readOnly, after(5, "row ".repeat(900)), { cost: { usd: 1 } }),
    tool("serve", Contract.readOnly, Effect.never),
    tool("export", Contract.request(), Effect.never, { timeout: "2 seconds" }),
    tool("print", Contract.irreversible, Effect.succeed(5), { success: Schema.String }),
    tool("erase", Contract.irreversible, Effect.succeed("erased"), { approval: "always", approver: "reviewer" }),
    tool("purge", Contract.irreversible, Effect.succeed("purged"))
  ]
  const authorize = ({ tool }: any) =>
    (tool.name ?? tool) === "purge" ? ({ decision: "ask", reason: "risky", approver: "reviewer" } as const) : "allow"
  const openChats = (file: string, script: ScriptedModel.Script, more: object = {}) => {
    const model = ScriptedModel.make(script)
    const options = { tools, background, authorize, allowAlways: true, resultLimits: { call: 1_000 }, ...more }
    const service = Chat.make({ host: Chat.local(SqliteLog.make(file)), ...options } as never)
    return Effect.map(Effect.provide(service, model.layer), (chat) => ({ chat, model }))
  }
  return { ran, tools, openChats }
}

export const count = Schema.Struct({ count: Schema.Int })

/** By the id of a chat: the options and the script that end its answer in that way. */
export const endings: Record<string, readonly [options: object, script: ScriptedModel.Script]> = {
  Answered: [{ output: count, maxEqualTurns: 9 }, ["many", '{"count":2}']],
  TurnsExceeded: [{ output: count, maxTurns: 1 }, ["many"]],
  BudgetExceeded: [{ output: count, session: { budget: { calls: 1 } } }, ["many"]],
  LoopDetected: [{}, [[{ call: "broken" }]]],
  CutOff: [{}, [{ text: "Once upon", finish: "content-filter" }]],
  NotDrained: [{}, [[{ call: "stuck" }], [{ call: "mail" }]]]
}
