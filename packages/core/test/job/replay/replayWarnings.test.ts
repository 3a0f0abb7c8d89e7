/**
 * A job says what has happened: a failure that is only replayed, a takeover, and a last alert.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { io, makeShop } from "../shop.ts"

it("a replayed failure keeps its words, and warns", async () => {
  const { inProcess, read } = makeShop()
  const job = Session.resumable(Effect.flatMap(read("sold out"), Effect.fail), "order-7")
  const [first, second] = [await inProcess(job), await inProcess(job)]
  assert.deepStrictEqual([first.warnings, second.error], [[], first.error])
  assert.lengthOf(second.warnings, 1)
  assert.match(second.warnings[0]!, /job order-7 failed in an earlier run.*Session\.retry/)
})

it("a job that has lost a call keeps the words of its error, and warns with the tool and the remedy", async () => {
  const { inProcess } = makeShop()
  const Check = Tool.make("checkStock", { contract: Contract.readOnly, handler: () => Effect.void })
  await inProcess(Session.resumable(Effect.andThen(Fanout.call(Check), Fanout.call(Check)), "order-7"))
  const { error, warnings } = await inProcess(Session.resumable(Fanout.call(Check), "order-7"))
  assert.match(error.message, /differs from its log: the program no longer asks for it; run the session with/)
  assert.lengthOf(warnings, 1)
  assert.match(warnings[0]!, /job order-7 has stored "checkStock" at \S+, but its code no longer.*new id/)
})

const batch = (items: number, onPerson: () => Effect.Effect<unknown>, probe?: () => Effect.Effect<boolean, string>) =>
  Effect.gen(function* () {
    const handler = () => Effect.andThen(io(10), Effect.die("gateway timeout"))
    const Mail = Tool.make("mail", { contract: Contract.request(), handler, ...(probe && { probe }) })
    yield* Effect.forkScoped(Inbox.work(yield* Log.Current, [Mail], { onPerson }))
    for (let item = 0; item < items; item++) yield* Effect.exit(Session.resumable(Fanout.call(Mail), `mail/${item}`))
  }).pipe(Effect.scoped)

it("a worker alerts of every entry before it ends", async () => {
  let alerts = 0
  await makeShop().inProcess(batch(40, () => Effect.map(io(300), () => alerts++)))
  assert.strictEqual(alerts, 40)
})

it("the next worker repeats an alert of the last round, whose sender may have ended, but only once", async () => {
  const { inProcess, memory } = makeShop()
  const alerts: Array<string> = []
  const alertAs = (worker: string) => () => Effect.sync(() => alerts.push(worker))
  await inProcess(batch(1, alertAs("first")))
  for (const worker of ["second", "third"])
    await inProcess(Effect.timeoutOption(Inbox.work(memory, [], { onPerson: alertAs(worker) }), "10 seconds"))
  assert.deepStrictEqual(alerts, ["first", "second"])
})

it("a worker whose alert hangs ends after five seconds, with a warning", async () => {
  const { seconds, warnings } = await makeShop().inProcess(batch(1, () => Effect.never))
  assert.isBelow(seconds, 6)
  assert.include(warnings.join(), "before its last alerts")
})

it("a worker begins no probe in its last round", async () => {
  let probes = 0
  const probe = () => Effect.suspend(() => (probes++, Effect.fail("away")))
  await makeShop().inProcess(batch(1, () => Effect.void, probe))
  assert.strictEqual(probes, 1)
})
