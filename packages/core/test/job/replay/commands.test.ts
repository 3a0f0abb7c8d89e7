/**
 * The queue of commands, and the fate of a stopped one, in a replay. These tools have the contract of `Shell` and no process.
 */
import { assert, it } from "@effect/vitest"
import { Attempt, Contract, Fanout, Inbox, Log, Plan, Session, Tool } from "@toolscope/core"
import { asShellCommand } from "@toolscope/core/internal/shared/tools"
import { Effect, Logger } from "effect"
import { readFileSync } from "node:fs"
import { dyingLog, runProcess } from "../process.ts"

const golden = new URL("../../golden/0.11.0/stoppedCommand.json", import.meta.url)

type Ending = "finishes" | "isStopped" | "timesOut"

const play = async (log: Log.Log, ending: Ending, did: Array<string>, isAlive?: () => boolean) => {
  const command = (name: string, millis: number) =>
    Tool.make(name, {
      contract: asShellCommand(Contract.command(), { update: (text) => text }),
      timeout: ending === "timesOut" ? "2 seconds" : "1 minute",
      handler: Effect.fnUntraced(function* () {
        yield* Attempt.progress({ output: "half" })
        yield* Effect.sleep(millis)
        did.push(name)
      })
    })
  const plan = Plan.all({
    backup: Plan.settled(Plan.call(command("backup", 5_000))),
    remove: Plan.call(command("remove", 0))
  })
  const job = Effect.gen(function* () {
    const handle = yield* Fanout.start(plan)
    if (ending === "isStopped") yield* Effect.delay(handle.stopCall("/backup"), "1 second")
    return (yield* handle.report).calls.map(({ outcome, output }) => [outcome._tag, output])
  })
  const session = Session.run(Effect.scoped(job), { id: "golden", log })
  const { exit } = await runProcess(Effect.provide(session, Logger.layer([])), isAlive)
  return exit && Effect.runSync(exit)
}

const countAlerts = async (log: Log.Log) => (await Effect.runPromise(Inbox.list(log))).items.length

const broken = [
  ["Unknown", "half"],
  ["Failed", undefined]
]

it.each([
  ["isStopped", 0],
  ["timesOut", 1]
] as const)("a command that %s is unknown, raises %i alerts, and holds the next one back", async (ending, alerts) => {
  const log = Log.memory()
  const did: Array<string> = []
  assert.deepStrictEqual(await play(log, ending, did), broken)
  assert.deepStrictEqual(await play(log, ending, did), broken)
  assert.deepStrictEqual([did, await countAlerts(log)], [[], alerts])
})

it("wherever the process dies, the second command runs only after the first has answered", async () => {
  const firsts = new Set<unknown>()
  for (let ticks = 0; ticks < 8; ticks++) {
    const memory = Log.memory()
    const did: Array<string> = []
    const { isAlive, log } = dyingLog(memory, ticks)
    await play(log, "finishes", did, isAlive)
    const stored = Log.memory()
    Effect.runSync(memory.read("golden")).forEach(Effect.runSync(stored.open("golden")).append)
    const [first] = (await play(stored, "finishes", did))![0]!
    firsts.add(first)
    if (first !== "Succeeded") assert.notInclude(did, "remove")
  }
  assert.sameMembers([...firsts], ["Succeeded", "Unknown"])
})

it("a stopped command is read from a log of 0.11", async () => {
  const log = Log.memory()
  const text = readFileSync(golden, "utf8")
  assert.include(text, '"stopped"')
  JSON.parse(text).forEach(Effect.runSync(log.open("golden")).append)
  const did: Array<string> = []
  assert.deepStrictEqual(await play(log, "isStopped", did), broken)
  assert.deepStrictEqual([did, await countAlerts(log)], [[], 0])
})
