/**
 * The installed promise API runs on every platform that the manual lists, and `Shell` on those that have processes.
 */
import { assert, beforeAll, describe, it } from "@effect/vitest"
import { platformsIn } from "../../install/platforms.ts"
import { write } from "../../install/project.ts"
import { newProject, packInto, shell } from "../../install/ways.ts"

/** Stops a call, suspends at an approval and continues, in a log in memory and then in a file. */
const program = `
import { all, answer, call, contract, firstSuccess, openLog, run, tool } from "@toolscope/promise"

const { irreversible, readOnly } = contract
const untilStopped = (_, { signal }) => new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)))
const slow = tool({ name: "slow", contract: readOnly, execute: untilStopped })
const fast = tool({ name: "fast", contract: readOnly, execute: () => new Promise((resolve) => setTimeout(resolve, 5, 1)) })
const pay = tool({ name: "pay", contract: irreversible, approval: "always", parameters: { type: "object" }, execute: () => "paid" })
const plan = all({ price: firstSuccess([call(slow), call(fast)]), payment: call(pay, {}) })

const storedIn = async (...file) => {
  const log = await openLog(...file)
  const session = { id: "order", log }
  const { questions } = await run(plan, { session })
  await answer(log, "order", questions[0].id, true)
  const { calls, value } = await run(plan, { session })
  await log.close()
  return [value, calls.map(({ outcome }) => outcome)]
}
export default async () => ({
  plain: (await run(call(fast))).value,
  memory: await storedIn(),
  file: await storedIn(Math.random() + ".db").catch((error) => error.message.replace(/[\\d.]+db/, "FILE"))
})`

/** Both streams, more output than a pipe holds, and a server that must not keep the program alive. */
const commands = `
import { Shell } from "@toolscope/node"
import { call, run } from "@toolscope/promise"

const outputOf = async (command) => (await run(call(Shell.open("shell"), { command }))).value.output
export default async () => ({
  both: await outputOf("echo one; echo two > /dev/stderr"),
  long: (await outputOf("seq 50000")).length,
  server: await outputOf("sleep 1000 & echo started"),
  apart: await Shell.runPromise("echo one; echo two > /dev/stderr", {})
})`

describe("Shell", () => {
  let platforms: Awaited<ReturnType<typeof platformsIn>>
  beforeAll(async () => {
    const cwd = newProject()
    await shell((await packInto(cwd, "promise,node")).npm, cwd)
    write(cwd, [["commands.mjs", commands]])
    platforms = await platformsIn(cwd)
  }, 900_000)

  it.each(["Node", "Bun", "Deno with --allow-run"] as const)("runs commands on %s", async (name) => {
    const apart = { stdout: "one\n", stderr: "two\n", truncated: false }
    const expected = { both: "one\ntwo\n", long: 288_894, server: "started\n", apart }
    assert.deepStrictEqual(await platforms[name]("commands.mjs"), expected)
  })
})

describe("@toolscope/promise", () => {
  let platforms: Awaited<ReturnType<typeof platformsIn>>
  beforeAll(async () => {
    const cwd = newProject()
    await shell((await packInto(cwd, "promise")).npm, cwd)
    write(cwd, [["program.mjs", program]])
    platforms = await platformsIn(cwd)
  }, 900_000)
  const stored = [{ price: 1, payment: "paid" }, ["Cancelled", "Succeeded", "Succeeded"]]

  it.each(["Node", "Bun", "Deno"] as const)("runs on %s, with a log in SQLite", async (name) => {
    assert.deepStrictEqual(await platforms[name]("program.mjs"), { plain: 1, memory: stored, file: stored })
  })

  it.each(["Chromium", "workerd"] as const)("runs bundled in %s, and says that a file needs SQLite", async (name) => {
    const file =
      "the log cannot be used: FILE needs SQLite, which this bundle lacks. In a Worker with nodejs_compat, call openLogFrom(PostgresLog.layer(url)) in each request"
    assert.deepStrictEqual(await platforms[name]("program.mjs"), { plain: 1, memory: stored, file })
  })
})
