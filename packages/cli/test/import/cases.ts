/**
 * The plans and agents whose snapshots release 0.12 has written to `cases.ndjson` and `agents.ndjson` in `golden/0.12.0`,
 * each with the effects and the end that its own `resume` gave. No release can write them again.
 */
import { ScriptedModel } from "@toolscope/agent"
import { Commit, Contract, Fanout, Plan, Question, Tool } from "@toolscope/core"
import { RateLimit } from "@toolscope/node"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"

export interface Case {
  readonly plan: Plan.Plan<unknown, unknown>
  readonly options?: Fanout.Options
}

const parameters = Schema.Struct({ n: Schema.Number })
const askRoom = Question.ask({ prompt: "Which room?", schema: Schema.Number })

export const casesFor = (ledger: Array<string>): Readonly<Record<string, Case>> => {
  const write = (line: string) => Effect.sync(() => (ledger.push(line), line))
  const tool = (name: string, more: object = {}, then: Effect.Effect<unknown, unknown> = Effect.void) =>
    Tool.make(name, {
      parameters,
      contract: Contract.make({ effect: "mutating", commit: "marked" }),
      cost: { usd: 2 },
      handler: ({ n }) =>
        Effect.tap(
          Commit.run((key) => write(`${name} ${n} ${key}`)),
          then
        ) as Effect.Effect<string>,
      ...more
    })
  const call = (...args: Parameters<typeof tool>) => Plan.call(tool(...args), { n: 1 })
  const asks = { approval: "always" }
  const [book, pay] = [call("book"), call("pay", asks)]
  const read = (millis: number, value: unknown = millis) =>
    Plan.effect(Effect.delay(Effect.succeed(value), millis), Contract.readOnly)
  const slowPay = (millis: number) => call("pay", asks, Effect.sleep(millis))
  const fallback = (first: Case["plan"]) => Plan.firstSuccess([first, call("second")], { stagger: Infinity })
  const onAccount = { contract: Contract.make({ effect: "mutating", commit: "marked", resource: "account" }) }
  const [queuedPay, queuedBook] = [tool("pay", { ...onAccount, ...asks }), tool("book", onAccount)]
  const queue = Plan.all({
    a: Plan.call(queuedPay, { n: 1 }),
    b: Plan.call(queuedPay, { n: 2 }),
    c: Plan.call(queuedBook, { n: 3 })
  })
  const limited = tool("book").pipe(RateLimit.tool({ limit: 1, window: 300 }))
  const secret = Schema.RedactedFromValue(Schema.String)
  const login = (name: string, approval: "always" | "never") =>
    Tool.make(name, {
      approval,
      parameters: Schema.Struct({ user: Schema.String, password: secret }),
      success: Schema.Struct({ token: secret }),
      contract: Contract.irreversible,
      handler: ({ password }) =>
        Effect.as(write(`${name} ${Redacted.value(password)}`), { token: Redacted.make("token-secret") })
    })
  const credentials = { user: "ada", password: Redacted.make("password-secret") }
  const irreversible = (then: Effect.Effect<unknown, unknown>, more: object = {}) =>
    Plan.settled(
      call("send", { contract: Contract.irreversible, handler: () => Effect.andThen(write("send"), then), ...more })
    )
  const marked = Contract.make({ effect: "mutating", commit: "marked" })
  const vote = Plan.effect(askRoom, Contract.readOnly)
  const fails = Effect.fail("declined")
  return {
    budget: {
      plan: Plan.all({ book, pay: fallback(call("pay", asks, fails)) }),
      options: { budget: { costs: { usd: 5 } } }
    },
    budgetOfWaitingCall: {
      plan: fallback(call("hold", {}, Effect.andThen(askRoom, fails))),
      options: { budget: { costs: { usd: 3 } } }
    },
    budgetThatSuffices: {
      plan: Plan.all({ book, pay: fallback(call("pay", asks, fails)) }),
      options: { budget: { calls: 3, costs: { usd: 6 } } }
    },
    wallClock: { plan: Plan.all({ read: read(600), pay: slowPay(600) }), options: { budget: { wallClock: 1000 } } },
    deadline: { plan: Plan.deadline(Plan.all({ read: read(600), pay: slowPay(401) }), 1000) },
    deadlineThatSuffices: { plan: Plan.deadline(Plan.all({ read: read(600), pay: slowPay(399) }), 1000) },
    edit: { plan: queue },
    editUnderApproveFirst: { plan: queue, options: { approveFirst: true } },
    rateLimit: {
      plan: Plan.all({
        a: Plan.call(limited, { n: 1 }),
        b: Plan.call(limited, { n: 2 }),
        c: Plan.call(limited, { n: 3 }),
        pay
      })
    },
    approveFirst: { plan: Plan.all({ book, pay }), options: { approveFirst: true } },
    authorize: {
      plan: Plan.all({ book, mail: call("mail"), wipe: Plan.settled(call("wipe")) }),
      options: { authorize: ({ tool }) => (tool === "book" ? "allow" : tool === "mail" ? "ask" : "deny") }
    },
    authorizeUnderApproveFirst: {
      plan: Plan.all({ book, mail: call("mail") }),
      options: { approveFirst: true, authorize: ({ tool }) => (tool === "book" ? "allow" : "ask") }
    },
    resource: { plan: Plan.all({ first: Plan.call(queuedBook, { n: 0 }), queue }) },
    secret: {
      plan: Plan.all({
        done: Plan.call(login("login", "never"), credentials),
        open: Plan.call(login("reset", "always"), credentials)
      })
    },
    signature: { plan: Plan.all({ book, pay }) },
    childWrite: {
      plan: Plan.all({ outer: Plan.effect(Fanout.run(Plan.all({ book })), marked), pay: call("pay", asks, fails) })
    },
    unknownWrite: { plan: Plan.all({ send: irreversible(Effect.die("lost")), pay: call("pay", asks, fails) }) },
    leftBehind: {
      plan: Plan.all({
        send: irreversible(Effect.uninterruptible(Effect.sleep("1 hour")), { timeout: 100 }),
        pay: call("pay", asks, fails)
      })
    },
    agreement: { plan: Plan.quorum(3, [read(1, 7), read(2, 8), read(3, 7), vote], { agree: true }) },
    ownAgreement: { plan: Plan.quorum(3, [read(1, 7), read(3, 7), vote], { agree: (a, b) => a === b }) },
    unknownAgreement: { plan: Plan.quorum(3, [read(1, 5), read(3, 9), vote], { agree: () => true }) }
  }
}

export interface Stage {
  readonly isSuspended?: true
  readonly end?: unknown
}

/** Runs a fan-out in virtual time, and says how it has ended. */
export const stage = (effect: Effect.Effect<unknown, any>): Effect.Effect<Stage> =>
  Effect.gen(function* () {
    const fiber = yield* Effect.forkChild(Effect.result(effect))
    // a job reads its mailbox before any time may pass
    const settle = Effect.repeat(Effect.yieldNow, { times: 20 })
    while (fiber.pollUnsafe() === undefined) yield* Effect.andThen(settle, TestClock.adjust(1_000))
    const result = yield* Fiber.join(fiber)
    if (result._tag === "Success") return { end: JSON.parse(JSON.stringify({ value: result.success })) }
    const { reason, report } = result.failure
    if ((reason ?? result.failure)._tag === "Suspended") return { isSuspended: true }
    if (result.failure._tag !== "FanoutError") return yield* Effect.die(result.failure)
    const calls = report.calls.map((call: any) =>
      [call.id, call.outcome._tag, call.outcome.error?._tag, ...call.effects.map(({ state }: any) => state)].join(" ")
    )
    const budget = Object.keys(report.budget ?? {}).length > 0 && { budget: report.budget }
    return { end: { reason: reason._tag, calls, ...budget } }
  })

/** The one reply of a round. `undefined` is a denial. */
export const replyOf = (questions: ReadonlyArray<Question.Question>, round: number) => {
  const open = questions.filter(({ state }) => state === "open").sort((a, b) => (a.call < b.call ? -1 : 1))
  const { id, kind } = open[round % open.length]!
  return { id, answer: round % 6 === 0 ? undefined : kind === "approval" || round }
}

export const agentsFor = (ledger: Array<string>) => {
  const tool = (name: string, approval: "always" | "never", fails = false) =>
    Tool.make(name, {
      approval,
      parameters,
      contract: fails ? Contract.readOnly : Contract.irreversible,
      handler: ({ n }) =>
        Effect.suspend(
          () => (
            ledger.push(`${name} ${n}`),
            fails ? Effect.fail("closed" as never) : Effect.succeed(`${name} ${n} done`)
          )
        )
    })
  const login = Tool.make("login", {
    parameters,
    success: Schema.Struct({ user: Schema.String, token: Schema.RedactedFromValue(Schema.String) }),
    contract: Contract.readOnly,
    handler: () => Effect.succeed({ user: "ada", token: Redacted.make("token-secret") })
  })
  const tools = [tool("book", "never"), tool("pay", "always"), tool("look", "never", true), login]
  const calls = (n: number, ...names: ReadonlyArray<string>) => names.map((call) => ({ call, params: { n } }))
  const prompt = [
    { role: "system", content: "Book what the file lists." },
    {
      role: "user",
      content: [
        { type: "text", text: "Here is the list." },
        { type: "file", mediaType: "image/png", data: new Uint8Array([137, 80, 78, 71]) }
      ]
    }
  ] as const
  const agent = (maxTurns: number, ...turns: ReadonlyArray<ReturnType<typeof calls>>) => ({
    options: { prompt, tools, maxTurns },
    model: ScriptedModel.byPlace((_, place) => (ledger.push(`turn ${place}`), turns[place - 1] ?? "Done."))
  })
  const look = calls(1, "look")
  return {
    severalTurns: agent(9, calls(1, "book"), calls(2, "book"), calls(3, "book", "pay", "fly")),
    lastTurns: agent(4, calls(1, "book"), calls(2, "book"), calls(3, "pay"), calls(4, "book"), calls(5, "book")),
    refusedAsLoop: agent(9, look, look, look, calls(1, "look", "book", "pay")),
    secretResult: agent(9, calls(1, "login", "pay"))
  }
}

/** The messages that the model has read, without the order of the results of one turn. */
export const agentEndOf = ({ _tag, history, tokens, turns }: any) => ({
  _tag,
  turns,
  tokens,
  parts: history.content
    .flatMap(({ content, role }: any) =>
      typeof content === "string"
        ? [`${role} ${content}`]
        : content.map(
            (part: any) =>
              `${role} ${part.id ?? part.type} ${JSON.stringify(part.result ?? part.params ?? part.text ?? part.mediaType)}`
          )
    )
    .sort()
})
