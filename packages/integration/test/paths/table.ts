/**
 * Every rule on every path of a call. Four test files share the columns, so that several cores can run them.
 * A fifth has the rows of the guarantees, which `npm test` runs.
 */
import { assert, beforeEach, describe, it, vi } from "@effect/vitest"
import { aiSdk, aiSdkRoute, gateway, ownInAiSdk, turns } from "./adapters.ts"
import { advice } from "./advice.ts"
import { bugs } from "./bugs.ts"
import { async, background, chatOf, composite, direct, early, plan, program, type Route, subAgent } from "./chats.ts"
import { commands } from "./commands.ts"
import { defaults } from "./defaults.ts"
import { found } from "./found.ts"
import { honestWork } from "./honestWork.ts"
import { inFlight } from "./inFlight.ts"
import { kinds } from "./kinds.ts"
import { limits } from "./limits.ts"
import { once } from "./once.ts"
import { agentRuns, guarded, guardedInRunCalls, named, ownInRunCalls, runCalls, toToolkit } from "./ownLoops.ts"
import type { Path } from "./path.ts"
import { type Column, makeWorld, noLog, rules, runs } from "./rules.ts"
import { scopes } from "./scopes.ts"
import { turnRules } from "./turns.ts"
import { stops } from "./stops.ts"

const stored = (route: Route) => ({ path: chatOf(route, false), restarting: chatOf(route, true) })

/** These paths share the cells of another column. */
const sameAs: Record<string, Column> = {
  early: "direct",
  async: "direct",
  ownInAiSdk: "aiSdk",
  storedRoute: "route",
  storedAgentRuns: "route",
  storedTurns: "turns",
  storedToolkit: "toolkit",
  storedGuarded: "guarded",
  storedRunCalls: "runCalls",
  guardedInRunCalls: "runCalls",
  storedGateway: "gateway"
}

type Columns = Record<string, { readonly path: Path; readonly restarting?: Path }>

const inTurns: Columns = { direct: stored(direct), early: stored(early), async: stored(async), plan: stored(plan) }
const inTools: Columns = { composite: stored(composite), program: stored(program) }
const delegated: Columns = { subAgent: stored(subAgent), background: stored(background) }
const inOwnLoops: Columns = {
  aiSdk: { path: aiSdk },
  ownInAiSdk: { path: ownInAiSdk },
  route: { path: aiSdkRoute(false) },
  storedRoute: { path: aiSdkRoute(true) },
  storedAgentRuns: { path: named(agentRuns, true) },
  toolkit: { path: named(toToolkit, false) },
  storedToolkit: { path: named(toToolkit, true) },
  guarded: { path: named(guarded, false) },
  storedGuarded: { path: named(guarded, true) },
  runCalls: { path: named(runCalls, false) },
  storedRunCalls: { path: named(runCalls, true) },
  guardedInRunCalls: { path: named(guardedInRunCalls, true) },
  ownInRunCalls: { path: named(ownInRunCalls, true) },
  turns: { path: turns(false) },
  storedTurns: { path: turns(true) },
  gateway: { path: gateway(false) },
  storedGateway: { path: gateway(true) }
}

const groups = { inTurns, inTools, delegated, inOwnLoops }

const ofGuarantees = [...once, ...found, ...scopes]
const others = [
  ...rules,
  ...defaults,
  ...limits,
  ...advice,
  ...kinds,
  ...stops,
  ...inFlight,
  ...commands,
  ...bugs,
  ...turnRules,
  ...honestWork
]
const everyColumn: Columns = { ...inTurns, ...inTools, ...delegated, ...inOwnLoops }

const listCells = (rows: typeof others, columns: Columns) =>
  rows.map(({ cells, check, name }) => ({
    name,
    cells: Object.entries(columns).flatMap(([column, { path, restarting }]) => {
      const stated = cells[sameAs[column] ?? (column as Column)]
      const said = stated === noLog && path.hasLog === true ? runs : stated
      const plain = { title: column, said, check: () => check(path, makeWorld()) }
      if (restarting === undefined || said !== runs) return [plain]
      return [
        plain,
        { title: `${column}, with restarts`, said: cells.restart, check: () => check(restarting, makeWorld()) }
      ]
    })
  }))

/** A cell that does not apply states its reason, and is only counted. */
export const countInapplicable = (): number =>
  listCells([...ofGuarantees, ...others], everyColumn)
    .flatMap(({ cells }) => cells)
    .filter(({ said }) => typeof said === "string").length

export const testColumns = (group: keyof typeof groups): void => testCells(others, groups[group])

export const testGuarantees = (): void => testCells(ofGuarantees, everyColumn)

const testCells = (rows: typeof others, columns: Columns): void => {
  // most rules provoke warnings
  beforeEach(() => {
    const printed = vi.spyOn(console, "error").mockReturnValue()
    return () => printed.mockRestore()
  })
  for (const { cells, name } of listCells(rows, columns)) {
    const unexcused = cells.filter(({ said }) => said === runs || !said)
    if (unexcused.length === 0) continue
    describe(name, () => {
      for (const { check, said, title } of unexcused) it(title, said === runs ? check : missing)
    })
  }
}

const missing = () => assert.fail("this cell is missing: let it run, or say why the rule does not apply")
