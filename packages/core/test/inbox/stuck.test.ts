/**
 * A job whose replay waits in vain reaches a person, as an unfinished job does.
 */
import { assert, it } from "@effect/vitest"
import { Inbox, Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { io, makeShop } from "../job/shop.ts"

/** A step has looked up three rows, and its process was killed. */
const afterKill = async () => {
  const shop = makeShop()
  const job = (rows: ReadonlyArray<string>, end: Effect.Effect<void> = Effect.void) => {
    const lookUp = Effect.andThen(
      io(5),
      Effect.forEach(rows, (row) => shop.read(row), { concurrency: 4 })
    )
    const step = Session.step("look up", Effect.tap(lookUp, end), { success: Schema.Array(Schema.String) })
    return Session.resumable(step, "rows")
  }
  await shop.inProcess(job(["a", "b", "c"], shop.kill))
  const stall = (minutes = 3) => Effect.timeoutOption(job(["a", "b"]), minutes * 60_000)
  const list = async (review = true) => (await Effect.runPromise(Inbox.list(shop.memory, { review }))).items
  return { ...shop, job, list, stall }
}

it("is listed once for review, however often it runs, until it continues", async () => {
  const { inProcess, job, list, stall } = await afterKill()
  await inProcess(stall())
  const [entry] = await list()
  assert.deepInclude(entry, { kind: "stalled", review: "unfinished", session: "rows" })
  assert.match(entry!.error!, /waits in vain for "read"/)
  await inProcess(stall())
  assert.deepStrictEqual([(await list()).map(({ id }) => id), await list(false)], [[entry!.id], []])
  assert.deepStrictEqual((await inProcess(job(["a", "b", "c"]))).value, ["a", "b", "c"])
  assert.isEmpty(await list())
})

it("stays listed after its replay has diverged", async () => {
  const { inProcess, job, list } = await afterKill()
  assert.strictEqual((await inProcess(job(["a", "b"]))).error._tag, "Diverged")
  assert.lengthOf(await list(), 1)
})

it.each([true, false])("alerts a person after waitFor only with review, which is %s", async (review) => {
  const { inProcess, stall } = await afterKill()
  const alerts: Array<string> = []
  const onPerson = ({ session }: Inbox.Entry) => Effect.sync(() => alerts.push(session))
  const worker = Log.Current.use((log) => Inbox.work(log, [], { onPerson, review, waitFor: "10 seconds" }))
  const { warnings } = await inProcess(Effect.raceFirst(stall(3), worker))
  assert.deepStrictEqual(alerts, review ? ["rows"] : [])
  assert.strictEqual(warnings.join().includes("session rows cannot continue"), !review)
})

it("ends for good when a person closes its entry", async () => {
  const { inProcess, list, memory, stall } = await afterKill()
  await inProcess(stall())
  await Effect.runPromise(Inbox.close(memory, (await list())[0]!.id, "notHappened"))
  assert.match((await inProcess(stall())).error.message, /ended by closing entry/)
  assert.isEmpty(await list())
})

it("a replay that was only slow leaves the list before its next call has finished", async () => {
  const { inProcess, kill, memory, read } = makeShop()
  await inProcess(Session.resumable(Effect.andThen(read("a"), kill), "slow"))
  const job = Session.resumable(Effect.all([io(60_000), read("a"), Effect.sleep("2 minutes")]), "slow")
  const countAfter = (millis: number) =>
    Effect.map(Effect.delay(Inbox.list(memory, { review: true }), millis), ({ items }) => items.length)
  const { value } = await inProcess(
    Effect.all([countAfter(50_000), countAfter(90_000), Effect.as(job, "done")], { concurrency: 3 })
  )
  assert.deepStrictEqual(value, [1, 0, "done"])
})
