/** A runner wakes a job that waits for a write: after its back-off, a verdict or a hand-back. */
import { assert, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Inbox, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Queue from "effect/Queue"
import * as Schema from "effect/Schema"
import { Program, Runner } from "../../src/index.ts"

const Status = Schema.Struct({ status: Schema.Int })
const Receipt = Schema.String.check(Schema.isPattern(/^r\d+$/))

const makeShop = Effect.fnUntraced(function* (
  statuses: Array<number>,
  inbox: { readonly probeFor?: number; readonly waitFor?: number }
) {
  const bank = { charges: 0 }
  const [alerts, mails] = [yield* Queue.unbounded<Inbox.Entry>(), yield* Queue.unbounded<string>()]
  const send = Effect.suspend(() => {
    const status = statuses.shift()
    if (status !== 429) bank.charges++
    return status === undefined ? Effect.succeed("r1") : Effect.fail({ status })
  })
  const Pay = Tool.make("pay", {
    success: Receipt,
    failure: Status,
    contract: Contract.request({ commit: "marked", landsWithin: 50 }),
    handler: () => Commit.run(send, { success: Receipt })
  })
  const Mail = Tool.make("mail", {
    parameters: Schema.Struct({ receipt: Receipt }),
    contract: Contract.request(),
    handler: ({ receipt }) => Queue.offer(mails, receipt)
  })
  const Checkout = Program.make("Checkout", { input: Schema.String })
  const checkout = Effect.flatMap(Fanout.call(Pay), (receipt) => Fanout.call(Mail, { receipt }))
  const onPerson = (entry: Inbox.Entry) => Queue.offer(alerts, entry)
  const live = Checkout.layer(() => Effect.asVoid(Effect.orDie(checkout)), { inbox: { ...inbox, onPerson } })
  const services = yield* Layer.build(Layer.provideMerge(live, Runner.sqlite(":memory:")))
  yield* Effect.provide(Checkout.start("order-1", "1042"), services)
  const { log } = yield* Effect.provide(Effect.service(Runner.Runner), services)
  return { alerts, bank, log, mails }
})

it.live("continues with a person's result, and alerts them again if the tool's schema rejects it", () =>
  Effect.gen(function* () {
    const { alerts, bank, log, mails } = yield* makeShop([429, 504], {})
    yield* Inbox.close(log, (yield* Queue.take(alerts)).id, "happened", { result: "typo" })
    const again = yield* Queue.take(alerts)
    assert.include(again.error, "its schema rejects the result")
    yield* Inbox.close(log, again.id, "happened", { result: "r7" })
    assert.deepStrictEqual([yield* Queue.take(mails), bank.charges, yield* Queue.size(alerts)], ["r7", 1, 0])
  })
)

it.live("runs a job whose tries have ended again after each Inbox.retry", () =>
  Effect.gen(function* () {
    const { alerts, bank, log, mails } = yield* makeShop([429, 429], { probeFor: 0, waitFor: 0 })
    for (let handBacks = 0; handBacks < 2; handBacks++) {
      const entry = yield* Queue.take(alerts)
      assert.deepInclude(entry, { kind: "stalled", canRetry: true })
      yield* Inbox.retry(log, entry.id)
    }
    assert.deepStrictEqual([yield* Queue.take(mails), bank.charges], ["r1", 1])
  })
)
