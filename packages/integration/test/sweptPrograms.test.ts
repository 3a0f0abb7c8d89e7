/**
 * `everyFault` runs a `Program` on a real runner. The books of the fake services judge.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Program } from "@toolscope/cluster"
import { Attempt, Contract, Fanout, Inbox, type Log, Session, Tool } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import { Clock, Context, Effect, Exit, Layer, Schema } from "effect"

class Books {
  readonly payments: Array<string> = []
  readonly alerts: Array<string> = []
  mails = 0
  /** The bank refuses every request before this time. */
  opensAt = 0
}

const Ledger = Context.Service<Books>("Ledger")
const HttpError = Schema.Struct({ status: Schema.Int })
const send = <A, E, R>(request: Effect.Effect<A, E, R>) => Sweep.request(request, () => ({ status: 502 }))

const Pay = Tool.make("pay", {
  success: Schema.Void,
  failure: HttpError,
  contract: Contract.request(),
  approval: "always",
  handler: Effect.fnUntraced(function* () {
    const books = yield* Ledger
    if ((yield* Clock.currentTimeMillis) < books.opensAt) return yield* Effect.fail({ status: 429 })
    const { idempotencyKey } = yield* Attempt.current
    yield* send(Effect.sync(() => void books.payments.push(idempotencyKey)))
  }),
  probe: ({ key }) => Ledger.useSync(({ payments }) => payments.includes(key))
})
const Mail = Tool.make("mail", {
  success: Schema.Void,
  failure: HttpError,
  contract: Contract.request(),
  handler: () => send(Effect.asVoid(Ledger.useSync((books) => books.mails++)))
})
const pipeline = Effect.andThen(Fanout.call(Pay), Fanout.call(Mail))

const Invoice = Program.make("Invoice", { input: Schema.String, success: Schema.String, failure: Schema.Unknown })

interface Variant {
  readonly code?: Effect.Effect<unknown, unknown, Books>
  readonly outageMillis?: number
  readonly operator?: (id: string, books: Books, log: Log.Log) => Effect.Effect<unknown, unknown>
}

const sweep = (
  { code = pipeline, operator, outageMillis = 0 }: Variant,
  invariant: (books: Books, exit: Exit.Exit<string, unknown>, aftermath: Sweep.Aftermath) => boolean | void,
  only?: ReadonlyArray<string>
) =>
  Sweep.everyFault(
    {
      setup: Effect.map(Clock.currentTimeMillis, (now) => Object.assign(new Books(), { opensAt: now + outageMillis })),
      start: (books, log) => ({
        program: Invoice,
        input: "7",
        layer: Invoice.layer((invoice) => Effect.as(code, `paid ${invoice}`), {
          inbox: {
            onPerson: ({ id, tool }) => {
              books.alerts.push(tool)
              return operator?.(id, books, log) ?? Effect.void
            }
          }
        }).pipe(Layer.provide(Layer.succeed(Ledger, books)))
      }),
      invariant
    },
    { traces: false, ...(only && { only }) }
  )

const isDone = ({ mails, payments }: Books, exit: Exit.Exit<string, unknown>): boolean =>
  payments.length === 1 && mails === 1 && Exit.isSuccess(exit) && exit.value === "paid 7"

describe("a swept Program", () => {
  it.effect("finishes after every fault, or alerts a person to the mail in doubt", () =>
    Effect.gen(function* () {
      const { summary } = yield* sweep({}, (books, exit, { isStopped, looseEnds }) => {
        if (isStopped) return books.mails <= books.payments.length && books.payments.length <= 1
        if (isDone(books, exit)) return assert.isEmpty(looseEnds)
        assert.lengthOf(books.payments, 1)
        assert.isAtMost(books.mails, 1)
        assert.include(books.alerts, "mail")
        assert.deepStrictEqual(
          looseEnds.map(({ tool }) => tool),
          ["mail"]
        )
        assert.nestedPropertyVal(Exit.findErrorOption(exit), "value.reason.waitsFor", "operator")
      })
      assert.match(summary, /crashes.*stopped jobs.*slow services.*stops.*failed probes/)
      assert.notInclude(summary, "abandoned")
    })
  )

  const lostMail = ["lost answer of request of mail #1"]

  it.effect("fails an invariant that expects its end, and says for what the job waits", () =>
    Effect.map(Effect.flip(sweep({}, isDone, lostMail)), ({ message }) =>
      assert.match(message, /the job waits for an operator: .*mail.*open in the inbox: doubt of `mail`/s)
    )
  )

  it.effect("continues after an operator's verdict", () =>
    sweep({ operator: (id, _, log) => Inbox.close(log, id, "happened") }, isDone, lostMail)
  )

  it.effect("backs off through an outage, of which a person hears after ten minutes", () =>
    Effect.gen(function* () {
      yield* sweep({ outageMillis: 120_000 }, (books, exit) => isDone(books, exit) && books.alerts.length === 0, [])
      yield* sweep({ outageMillis: 1_200_000 }, (books, exit) => isDone(books, exit) && books.alerts.length === 1, [])
      yield* sweep({ outageMillis: Infinity }, ({ alerts }, exit) => Exit.isFailure(exit) && alerts.length === 1, [])
    })
  )

  it.effect("sleeps for days, and a timeout does not overtake its short sleep", () => {
    const code = Effect.all([Effect.timeout(Effect.sleep("50 seconds"), "1 hour"), Effect.sleep("3 days"), pipeline])
    return sweep({ code }, isDone, [])
  })

  it.effect("waits for a tool that works for hours", () => {
    const handler = () => Effect.andThen(Effect.sleep("9 hours"), Effect.sleep("9 hours"))
    const Scan = Tool.make("scan", { contract: Contract.readOnly, timeout: "19 hours", handler })
    return sweep({ code: Effect.andThen(Fanout.call(Scan), pipeline) }, isDone, [])
  })

  it.effect("continues after a model's outage, and alerts to its exhausted quota", () =>
    Effect.gen(function* () {
      const extract = Effect.provide(Agent.make("extract", {}).run("Invoice 7"), ScriptedModel.byPlace(["7"]))
      const code = Effect.andThen(extract, pipeline)
      yield* sweep({ code }, isDone, ["outage of model #1"])
      yield* sweep({ code }, ({ alerts, payments }) => alerts.length === 1 && payments.length === 0, [
        "failure of model #1"
      ])
    })
  )

  it.effect("finds code that turns an outage into a result", () => {
    const Rate = Tool.make("rate", {
      failure: HttpError,
      contract: Contract.readOnly,
      handler: () => send(Effect.void)
    })
    const code = Effect.ignore(Effect.andThen(Fanout.call(Rate, undefined, { retry: 0 }), pipeline))
    return Effect.map(Effect.flip(sweep({ code }, isDone, ["loss of request of rate #1"])), ({ reason }) =>
      assert.strictEqual(reason._tag, "InvariantFailed")
    )
  })

  let runCount = 0
  it.effect.each([
    [
      Effect.suspend(() =>
        Effect.andThen(Session.step(`step ${runCount++}`, Effect.void, { success: Schema.Void }), pipeline)
      ),
      /^Diverged/
    ],
    [Effect.andThen(pipeline, Effect.die("typo")), /^BadTest the program died: typo/],
    [Effect.andThen(pipeline, Effect.never), /^Hung/]
  ] as const)("fails by itself if its code is wrong (%#)", ([code, expected]) =>
    Effect.map(Effect.flip(sweep({ code }, () => true, [])), ({ message, reason }) =>
      assert.match(`${reason._tag} ${message}`, expected)
    )
  )

  it.effect("needs its layer", () => {
    const start = () => ({ program: Invoice, input: "7", layer: Layer.empty })
    return Effect.map(
      Effect.flip(Sweep.everyFault({ setup: Effect.void, start, invariant: () => true })),
      ({ message }) => assert.include(message, 'layer must include the layer of the Program "Invoice"')
    )
  })
})
