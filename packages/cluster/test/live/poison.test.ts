/** Real deaths of a runner with default settings, which a supervisor starts again. */
import { assert, describe, it } from "@effect/vitest"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { text } from "node:stream/consumers"
import { startDatabases } from "./databases.ts"

const { databases } = await startDatabases()

/** Returns what the runner has printed, or `undefined` if it was killed. */
const startRunner = async (...args: ReadonlyArray<string>): Promise<string | undefined> => {
  const program = ["--conditions=@toolscope/source", `${import.meta.dirname}/poisonedRunner.ts`, ...args]
  const child = spawn(process.execPath, program, { stdio: ["ignore", "pipe", "inherit"], timeout: 60_000 })
  const [output, [, signal]] = await Promise.all([text(child.stdout), once(child, "exit")])
  return signal === "SIGKILL" ? undefined : output
}

describe.concurrent.each(databases)("a runner on %s", { timeout: 180_000 }, (_, newLog) => {
  it("gives up the job that keeps killing it, finishes its neighbours, and tries it again for a person", async () => {
    const [location, ids] = [newLog(), ["before", "poison", "after"]]
    let deaths = 0
    let output: string | undefined
    while (deaths < 8 && (output = await startRunner(location, "poisoned", ...ids)) === undefined) deaths++
    assert.isAtMost(deaths, 6)
    assert.include(output, "Succeeded AwaitsOperator Succeeded")
    assert.match(output!, /alert poison: .*has crashed 5 times.*retry its entry in the inbox/)
    assert.include(await startRunner(location, "poisoned", ...ids), "Succeeded AwaitsOperator Succeeded")
    assert.include(await startRunner(location, "mended", ...ids), "Succeeded Succeeded Succeeded")
  })

  it("gives up the job whose services keep killing it", async () => {
    const [location, ids] = [newLog(), ["heavy"]]
    let deaths = 0
    let output: string | undefined
    while (deaths < 8 && (output = await startRunner(location, "poisoned", ...ids)) === undefined) deaths++
    assert.strictEqual(deaths, 5)
    assert.match(output!, /alert heavy: .*has crashed 5 times/)
    assert.match((await startRunner(location, "mended", ...ids))!, /^Succeeded$/m)
  })

  it("outlives the stop of a job whose replay kills it, and completes that stop once the code is mended", async () => {
    const location = newLog()
    const countDeaths = async (mode: string) => {
      let deaths = 0
      while (deaths < 8 && (await startRunner(location, mode, "deadly")) === undefined) deaths++
      return deaths
    }
    assert.strictEqual(await countDeaths("poisoned"), 5)
    assert.strictEqual(await countDeaths("stopped"), 1)
    assert.match((await startRunner(location, "mended", "deadly"))!, /^Failed$/m)
  })

  it("gives up no job while something else kills it after each start", async () => {
    const location = newLog()
    for (let deaths = 0; deaths < 7; deaths++) assert.isUndefined(await startRunner(location, "killed", "slow"))
    assert.match((await startRunner(location, "mended", "slow"))!, /^Succeeded$/m)
  })
})

it(
  "alerts nobody of a keyed write that was cut off, while its job waits for a place",
  { timeout: 90_000 },
  async () => {
    const [[, newFile]] = databases
    const location = newFile()
    assert.isUndefined(await startRunner(location, "killed", "slow", "keyed", "plain"))
    const output = await startRunner(location, "crowded")
    assert.include(output, "alert plain")
    assert.notInclude(output, "alert keyed")
  }
)
