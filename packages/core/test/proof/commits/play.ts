/**
 * Plays a scenario: runs its program in one process after the other, and then compares the report with the world. After
 * each process, the journal rebuilt from the log must obey the laws.
 */
import { Log, Session } from "@toolscope/core"
import { Laws } from "@toolscope/testing"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import { endOf, type Fate, isCut, recordErrors, survives } from "../programs/process.ts"
import { load } from "./program.ts"
import type { Scenario } from "./scenario.ts"
import { World } from "./world.ts"

const session = "s"

/** `fates` ends the first processes, and later ones survive. Also returns how many processes have met their fate. */
export const play = async (scenario: Scenario, fates: ReadonlyArray<Fate>) => {
  const log = Log.memory()
  const world = new World()
  const { faults } = world
  let number = 0
  let cuts = 0

  const runProcess = async (fate: Fate) => {
    world.undoing.clear()
    const end = await endOf({
      number: number++,
      fate,
      session,
      log,
      isLogSlow: scenario.isLogSlow,
      load: (isAlive) => load(scenario, world, isAlive),
      // failed undos and probes are logged as warnings
      provide: Effect.provide(Logger.layer([]))
    })
    if (isCut(end.kind)) cuts++
    const journal = await Effect.runPromise(Session.journal(log, session))
    faults.push(...Laws.check(journal, { incomplete: isCut(end.kind) }).map(Laws.show))
    return end
  }

  const runToEnd = async (): Promise<string> => {
    while (number < 20) {
      const end = await runProcess(fates[number] ?? survives)
      if (end.kind === "returned") return end.value
      if (end.kind === "suspended") await Effect.runPromise(Session.answer(log, session, end.questions[0]!.id, "yes"))
    }
    throw new Error("the program has not ended after 20 processes")
  }

  await recordErrors(faults, async () => {
    const value = await runToEnd()
    const { report, state } = (await Effect.runPromise(Session.runs(log, session)))[0]!
    if (state !== "ended" || (report.status === "succeeded") !== (value === "succeeded"))
      faults.push(`the program returned ${value}, but its run is ${state} with the status ${report.status}`)
    world.judge(scenario.shape, report)

    const { starts } = world
    const again = await runProcess(survives)
    if (again.kind !== "returned" || again.value !== value)
      faults.push(`the program returned ${value}, but its replay gives ${JSON.stringify(again)}`)
    if (world.starts !== starts) faults.push("the replay started a tool")
  })
  return { cuts, faults }
}
