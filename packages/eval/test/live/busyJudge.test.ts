/**
 * Node may report the exit of a process before it has read that process's pipes, if the judging process was busy meanwhile.
 */
import { subscribe, unsubscribe } from "node:diagnostics_channel"
import { expect, it, onTestFinished, vi } from "vitest"
import { Eval, Render, Scenario } from "../../src/index.ts"
import { conditions } from "../conditions.ts"

conditions()

const expectRunnerToPass = async () => {
  const results = await Eval.run({
    runners: Eval.ours().slice(0, 1),
    scenarios: Scenario.all().filter(({ name }) => name === "repeated")
  })
  expect(Render.faultsOf(results)).toEqual([])
  expect(results.map(({ verdict }) => verdict)).toEqual(["passed"])
}

it("reads what a runner's process wrote, even if its exit is reported first", async () => {
  // Force that order: keep the pipe for "ready" unread until the exit.
  const readOnlyAfterExit = ({ process: child }: any) =>
    queueMicrotask(() => {
      child.stdio[3].pause()
      child.once("exit", () => child.stdio[3].resume())
    })
  subscribe("child_process", readOnlyAfterExit)
  onTestFinished(() => void unsubscribe("child_process", readOnlyAfterExit))
  await expectRunnerToPass()
})

it("ends in a test that fakes the timers", async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  await expectRunnerToPass()
})
