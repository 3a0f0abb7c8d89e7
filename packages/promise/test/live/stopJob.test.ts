/** Two logs on one file stand for two processes: one runs a job, and the other stops it. */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { assert, it, onTestFinished } from "vitest"
import { call, contract, openLog, runSession, type SessionContext, stopJob, tool } from "../../src/index.ts"

it("a job that works beside an open question writes nothing after its stop has reported success", async () => {
  const folder = mkdtempSync(join(tmpdir(), "stop-"))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  await using log = await openLog(join(folder, "log.db"))
  await using otherLog = await openLog(join(folder, "log.db"))
  const ledger: Array<string> = []
  const note = (entry: string) => () => ledger.push(entry)
  const pay = tool({ name: "pay", contract: contract.request(), approval: "always", execute: note("paid") })
  const mail = tool({ name: "mail", contract: contract.request(), execute: note("mailed") })
  const draft = Promise.withResolvers<string>()
  const trip = ({ run, step }: SessionContext) =>
    Promise.all([run(call(pay)), step("draft", () => draft.promise).then(() => run(call(mail)))])
  const ended = runSession(trip, { id: "trip", log, tools: [pay, mail] }).catch((error: unknown) => error)
  await sleep(400)

  assert.isTrue(await stopJob(otherLog, "trip"))
  draft.resolve("Dear Ada")
  assert.nestedPropertyVal(await ended, "reason._tag", "Stopped")
  assert.isEmpty(ledger)
})
