/**
 * Random jobs pay one order through plans, scopes and composite tools, while their processes crash and their bank fails.
 * The bank's ledger judges: at most one charge stands at any time, no job relies on a charge that was refunded, no call
 * waits in vain, and in the end the order is paid.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { isThorough } from "../../../../scripts/vitest/effort.ts"
import { batchesOf, expectNoFailure } from "../../../core/test/proof/programs/seeds.ts"
import { play } from "./play.ts"
import { type Fate, type Job, type Node, type Scenario, scenarioOf } from "./scenario.ts"

const failureOf = async (scenario: Scenario): Promise<string | undefined> => {
  const violations = await Effect.runPromise(play(scenario))
  return violations.length === 0 ? undefined : [...violations, JSON.stringify(scenario)].join("\n")
}

const holds = async (...scenarios: ReadonlyArray<Scenario>): Promise<void> => {
  for (const scenario of scenarios) assert.isUndefined(await failureOf(scenario))
}

const pays: Job = { steps: [{ run: "pay" }] }
const inComposite: Node = { composite: pays.steps }
const crash = (atWrite: number, pause = 10): Fate => ({ kind: "crashes", atWrite, pause })

describe("one charge stands for an order", () => {
  for (const { seeds, title } of batchesOf(isThorough ? 1_000 : 50, 50))
    it(title, () => expectNoFailure(seeds, (seed) => failureOf(scenarioOf(seed))))
})

describe("a second job", () => {
  const second: Job = { ...pays, startsAt: 400 }

  it("relies on no charge that may still be undone", () =>
    holds({
      tool: { canUndo: true },
      jobs: [{ steps: [{ run: { atomic: { all: ["pay", { failsAfter: 700 }] } } }] }, second]
    }))
  it("does not repeat a charge whose response was lost", () =>
    holds({ tool: {}, jobs: [pays, second], faults: ["losesResponse"] }))
  it("does not wait for a failed scope that has nothing to undo", () =>
    holds({
      tool: { canUndo: true, canProbe: true },
      jobs: [{ steps: [{ atomic: pays.steps }] }, second],
      faults: ["losesRequest"]
    }))
})

describe("a call does not wait for a holder that cannot move without it", () => {
  const asks = { via: "questionAndGate", canUndo: true } as const
  const alone = (run: Node, concurrency = 8): Scenario => ({ tool: asks, jobs: [{ steps: [{ run, concurrency }] }] })

  it("if the holder's question needs a suspension", () => holds(alone({ all: ["pay", "pay"] })))
  it("if the holder needs its permit", () => holds(alone({ all: ["pay", "pay"] }, 1)))
  it("if the holder needs the permit of its caller", () => holds(alone({ all: ["pay", inComposite] }, 1)))
  it("if the holder needs its permit back after a call of another tool", () =>
    holds({ ...alone({ composite: [{ run: { all: [inComposite, inComposite] } }] }, 1), tool: { via: "card" } }))
  it("if the holder's question is in another fan-out", () =>
    holds({ tool: asks, jobs: [{ steps: [{ parallel: [{ run: "pay" }, { run: inComposite }] }] }] }))
  it("if the holder's scope waits for an approval", () =>
    holds({ ...alone({ all: [{ atomic: { all: ["pay", "needsApproval"] } }, "pay"] }), tool: { canUndo: true } }))
})

describe("a duplicate that crashed before its claim undoes nothing", () => {
  const after = (run: Node, fates: ReadonlyArray<Fate>, latency = 0): Scenario => ({
    tool: { canUndo: true },
    jobs: [pays, { startsAt: 400, steps: [{ run }], fates }],
    latency
  })

  it("inside a composite tool, after a second crash", () => {
    const failing: Node = { atomic: { all: [inComposite, { failsAfter: 10 }] } }
    return holds(
      ...[4, 5].flatMap((first) => [6, 7, 8].map((second) => after(failing, [crash(first), crash(second)], 6)))
    )
  })

  it("if the inbox repeats its undo", () =>
    holds(...[1, 2].flatMap((first) => [1, 2, 3].map((second) => after("pay", [crash(first), crash(second, 60_000)])))))
})

it("a holder that froze and lost its claim starts no write in another tool", () => {
  const frozen = (atWrite: number): Job => ({ ...pays, fates: [{ kind: "freezes", atWrite, pause: 27_000 }] })
  return holds(
    ...[2, 3, 4].map((at): Scenario => ({ tool: { via: "card" }, jobs: [frozen(at), { ...pays, startsAt: 25_000 }] }))
  )
})

it("a job that continues after the bank has forgotten its key does not pay again", () => {
  const tools = [{}, { via: "gate" as const }, { canProbe: true }].map((more) => ({
    isKeyed: true,
    keyLasts: 10_000,
    ...more
  }))
  return holds(
    ...tools.flatMap((tool) => [2, 3, 4, 5].map((at) => ({ tool, jobs: [{ ...pays, fates: [crash(at, 27_000)] }] })))
  )
})
