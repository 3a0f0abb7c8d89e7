import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import { Cause, Effect, Logger, Schema } from "effect"

type Definition = { readonly contract: Contract.Contract; readonly handler: () => Effect.Effect<number> }
type Entry = (pay: Definition, options: object) => Effect.Effect<unknown, unknown>

const call = (pay: Definition) => Fanout.call(Tool.make("pay", pay))
const entries: Record<string, Entry> = {
  "Tool.make": (pay, options) => call({ ...pay, ...options }),
  "a contract": (pay, options) => call({ ...pay, contract: Contract.make({ effect: "destructive", ...options }) }),
  "Tool.composite": (pay, options) =>
    Fanout.call(Tool.composite("steps", { tools: [Tool.make("pay", pay)], handler: () => call(pay), ...options })),
  "Plan.call": (pay, options) => Fanout.run(Plan.call(Tool.make("pay", pay), {}, options)),
  "Plan.effect": (pay, options) => Fanout.run(Plan.effect(pay.handler(), pay.contract, options)),
  "Session.step": (pay, options) => Session.step("pay", pay.handler(), { success: Schema.Number, ...options }),
  "Fanout.call": (pay, options) => Fanout.call(Tool.make("pay", pay), {}, options),
  "Fanout.atomic": (pay, options) => Fanout.atomic(pay.handler(), options),
  "Session.make": (pay, options) => Effect.scoped(Effect.andThen(Session.make(options), call(pay))),
  "session.fanout": (pay, options) =>
    Effect.scoped(
      Effect.flatMap(Session.make(), (session) => session.fanout(Plan.call(Tool.make("pay", pay)), options))
    ),
  "Session.run": (pay, options) => Session.run(call(pay), { id: "a", log: Log.memory(), ...options })
}

const runTwice = Effect.fnUntraced(function* (entry: string, options: object) {
  const seen = { payments: 0, error: "", warnings: [] as Array<string> }
  const pay = { contract: Contract.irreversible, handler: () => Effect.sync(() => seen.payments++) }
  yield* Effect.suspend(() => entries[entry]!(pay, options)).pipe(
    Effect.catchCause((cause) => Effect.sync(() => (seen.error = Cause.pretty(cause)))),
    Effect.repeat({ times: 1 }),
    Effect.provide(Logger.layer([Logger.make(({ message }) => seen.warnings.push(String(message)))]))
  )
  return seen
})

const deny = () => "deny"
const misspelt = {
  needsApproval: true,
  require_confirmation: true,
  apporval: "always",
  aprover: "reviewer",
  approvalTimeout: 5,
  authorise: deny,
  canUseTool: deny,
  buget: {},
  maxCost: 1,
  costs: { usd: 1 }
}
const harmless = {
  needsApproval: false,
  title: "Pay",
  host: "bank",
  widget: {},
  budgetCode: 7,
  approvedBy: "legal",
  authorization: "Bearer",
  permissions: ["pay"],
  reviewer: "legal",
  confirmation: "Paid, thank you",
  approvals: [],
  requiresApproval: 0,
  approvalMode: "none",
  costs: 12,
  usageLimits: "100 a day",
  maxCalls: Infinity
}

for (const entry of Object.keys(entries)) {
  it.effect(`${entry} refuses a misspelt safeguard`, () =>
    Effect.gen(function* () {
      for (const [name, value] of Object.entries(misspelt)) {
        const { error, payments } = yield* runTwice(entry, { [name]: value })
        assert.include(error, `${name}, so it would guard nothing`)
        assert.strictEqual(payments, 0)
      }
    })
  )
  it.effect(`${entry} warns once of any other option, and of none of its own`, () =>
    Effect.gen(function* () {
      const { payments, warnings } = yield* runTwice(entry, harmless)
      assert.strictEqual(payments, 2)
      assert.deepStrictEqual(
        warnings.map((text) => /(\w+), so it is ignored/.exec(text)?.[1]),
        Object.keys(harmless)
      )
    })
  )
}

for (const [entry, name, value] of [
  ["Tool.make", "authorize", deny],
  ["a contract", "approval", "always"],
  ["Plan.call", "approval", "always"],
  ["Session.run", "budget", {}]
] as const)
  it.effect(`${entry} says where ${name} belongs`, () =>
    Effect.map(runTwice(entry, { [name]: value }), ({ error }) => assert.include(error, `${name} is an option of`))
  )

it.effect("another library's spelling may stand beside ours", () =>
  Effect.map(runTwice("Tool.make", { needsApproval: deny, approval: () => false }), ({ payments }) =>
    assert.strictEqual(payments, 2)
  )
)

it.effect("a reviewer beside an approval is meant as its approver", () =>
  Effect.map(runTwice("Tool.make", { approval: "always", reviewer: "legal" }), ({ error }) =>
    assert.include(error, "write approver")
  )
)

it.effect("one object of options serves a session and its fan-outs, and a fan-out without its rule is refused", () =>
  Effect.gen(function* () {
    const options = { budget: { calls: 10 }, authorize: () => "deny" as const }
    const Pay = Tool.make("pay", { contract: Contract.irreversible, handler: () => Effect.die("ran") })
    const plan = Plan.settled(Plan.call(Pay))
    const session = yield* Session.make(options)
    yield* session.fanout(plan, options)
    assert.strictEqual(session.reports()[0]!.calls[0]!.outcome._tag, "Denied")
    assert.include((yield* Effect.flip(session.fanout(plan))).message, "authorize is an option of")
  })
)

it.effect("a tool's own field is refused only where no rule covers its call", () =>
  Effect.gen(function* () {
    const row = { contract: Contract.irreversible, requiresConfirmation: true, handler: () => Effect.succeed("wiped") }
    const Wipe = Tool.make("wipe", row)
    const Steps = Tool.composite("steps", { tools: [Wipe], handler: () => Fanout.call(Wipe) })
    for (const tool of [Wipe, Steps as never]) {
      assert.strictEqual(yield* Fanout.call(tool, {}, { authorize: () => "allow" }), "wiped")
      assert.include((yield* Effect.flip(Fanout.call(tool))).message, "would guard nothing")
    }
    assert.throws(() => Tool.make("wipe", { ...row, ...{ aproval: "always" } }), /write approval/)
  })
)
