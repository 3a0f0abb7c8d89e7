/** A promise job that waits can be stopped by its id, is listed when it is due, and refuses an answer that comes too late. */
import { assert, expect, it, onTestFinished, vi } from "vitest"
import {
  answer,
  call,
  contract,
  dueJobs,
  openLog,
  runSession,
  type SessionContext,
  stopJob,
  SuspendedError,
  tool
} from "../src/index.ts"

const hour = 3_600_000

const startTrip = async () => {
  const ledger: Array<string> = []
  const note = (entry: string) => async () => void ledger.push(entry)
  const book = tool({
    name: "book",
    contract: contract.request(),
    execute: note("booked"),
    compensate: note("released")
  })
  const pay = tool({ name: "pay", contract: contract.request(), approval: "always", execute: note("paid") })
  const trip = ({ atomic, run }: SessionContext) =>
    atomic(async () => {
      await run(call(book))
      await run(call(pay), { approvalExpires: "1 hour", final: true })
    })
  const log = await openLog()
  const runTrip = () => runSession(trip, { id: "trip", log, tools: [book, pay] })
  const suspended: unknown = await runTrip().catch((error: unknown) => error)
  assert.instanceOf(suspended, SuspendedError)
  const [question] = suspended.questions
  assert.isDefined(question)
  return { ledger, log, runTrip, question, wakeAt: suspended.wakeAt }
}

const skipTime = (millis: number): void => {
  const now = vi.spyOn(Date, "now").mockReturnValue(Date.now() + millis)
  onTestFinished(() => now.mockRestore())
}

it("a stopped job refuses a yes, undoes its writes, and rejects as Stopped", async () => {
  const { ledger, log, question, runTrip } = await startTrip()
  assert.isTrue(await stopJob(log, "trip"))
  await expect(answer(log, "trip", question.id, true)).rejects.toThrow("its job was stopped")
  for (const _ of [1, 2])
    await expect(runTrip()).rejects.toMatchObject({ name: "LogError", reason: { _tag: "Stopped", session: "trip" } })
  assert.deepStrictEqual(ledger, ["booked", "released"])
  assert.deepStrictEqual([await stopJob(log, "trip"), await stopJob(log, "other")], [false, false])
})

it("a job is due after its wakeAt, and then takes no yes", async () => {
  const { log, question, wakeAt } = await startTrip()
  assert.strictEqual(wakeAt, question.expiresAt)
  assert.deepStrictEqual(await dueJobs(log), [])
  skipTime(2 * hour)
  assert.deepStrictEqual(await dueJobs(log), ["trip"])
  await expect(answer(log, "trip", question.id, true)).rejects.toThrow("it expired")
})

it("both functions name a wrong argument", async () => {
  await expect(stopJob(await openLog(), "")).rejects.toThrow("stopJob(): the id of the session must be")
  await expect(dueJobs({} as never)).rejects.toThrow("dueJobs(): log must be")
})
