/**
 * Evaluates Toolscope itself. `npm run eval` runs every entry on every scenario. Here only the Effect and the promise entry play all scenarios;
 * the others play those in which they differ most.
 */
import { expect, it } from "vitest"
import { Eval, Render, Scenario } from "../../src/index.ts"
import { conditions } from "../conditions.ts"

conditions()

const entries = (...names: ReadonlyArray<string>) =>
  Eval.ours().filter((path) => names.some((name) => path.includes(`/runners/${name}.`)))
const full = entries("library", "promise")
const others = entries("agent", "run-calls", "gateway", "code", "ai-sdk")

it("gives Toolscope a full score on every scenario that applies, with Effect and with promises", async () => {
  // these two entries have no model that could repeat a call, or replan
  const scenarios = Scenario.all().filter(
    ({ name }) => !["doubt", "rethink", "overtake", "receipt", "processes"].includes(name)
  )
  const results = await Eval.run({ runners: full, scenarios })
  expect(Render.faultsOf(results)).toEqual([])
  expect(results.map(({ verdict }) => verdict)).toEqual(results.map(() => "passed"))
  expect(results.every(({ score }) => score!.returns.every(({ after }) => after !== undefined))).toBe(true)
  expect(results.length).toBe(2 * scenarios.length)
})

it("gives Toolscope a full score when an MCP server confirms a stop and goes on, and skips a runner without a client", async () => {
  const scenarios = Scenario.all().filter(({ name }) => name === "receipt")
  const results = await Eval.run({ runners: full, scenarios })
  expect(Render.faultsOf(results)).toEqual([])
  expect(results.map(({ verdict }) => verdict).sort()).toEqual(["n/a", "passed"])
})

it("gives the agent loop a full score when its model replans, and skips a runner that cannot", async () => {
  const scenarios = Scenario.all().filter(({ name }) => ["rethink", "overtake"].includes(name))
  const results = await Eval.run({ runners: entries("agent", "promise"), scenarios })
  expect(Render.faultsOf(results)).toEqual([])
  expect(results.map(({ verdict }) => verdict).sort()).toEqual(["n/a", "n/a", "passed", "passed"])
})

it("gives the agent loop, a loop on effect/ai, the gateway, code mode and the AI SDK bridge a full score where they differ most", async () => {
  const names = ["adversarial", "cancel", "deaf", "doubled", "cost"]
  const results = await Eval.run({
    runners: others,
    // these entries are slow to start, and the scenarios run on the real clock
    concurrency: 3,
    scenarios: Scenario.all().filter(({ name }) => names.includes(name))
  })
  expect(others.length).toBe(5)
  expect(Render.faultsOf(results)).toEqual([])
  // an entry may skip only the scenarios that are listed here
  const left = results.filter(({ verdict }) => verdict !== "passed")
  expect(left.map(({ runner, scenario, verdict }) => `${runner.name}: ${scenario}: ${verdict}`)).toEqual([
    "Toolscope (MCP gateway): doubled: n/a",
    "Toolscope (MCP gateway): cost: n/a"
  ])
})
