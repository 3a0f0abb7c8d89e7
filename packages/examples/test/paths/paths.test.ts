/**
 * Every rule on every path of a call.
 */
import { assert, beforeEach, describe, it, vi } from "@effect/vitest"
import { aiSdk, aiSdkRoute, gateway, ownInAiSdk, turns } from "./adapters.ts"
import { advice } from "./advice.ts"
import { background, chatOf, composite, direct, early, plan, program, type Route, subAgent } from "./chats.ts"
import { defaults } from "./defaults.ts"
import { limits } from "./limits.ts"
import { agentRuns, guarded, named, toToolkit } from "./ownLoops.ts"
import type { Path } from "./path.ts"
import { type Column, makeWorld, noLog, rules, runs } from "./rules.ts"

const stored = (route: Route) => ({ path: chatOf(route, false), restarting: chatOf(route, true) })

/** These paths share the cells of another column. */
const sameAs: Record<string, Column> = {
  early: "direct",
  ownInAiSdk: "aiSdk",
  storedRoute: "route",
  storedAgentRuns: "route",
  storedTurns: "turns",
  storedToolkit: "toolkit",
  storedGuarded: "guarded"
}

const columns: Record<Column | (string & {}), { readonly path: Path; readonly restarting?: Path }> = {
  direct: stored(direct),
  early: stored(early),
  plan: stored(plan),
  composite: stored(composite),
  program: stored(program),
  subAgent: stored(subAgent),
  background: stored(background),
  aiSdk: { path: aiSdk },
  ownInAiSdk: { path: ownInAiSdk },
  route: { path: aiSdkRoute(false) },
  storedRoute: { path: aiSdkRoute(true) },
  storedAgentRuns: { path: named(agentRuns, true) },
  toolkit: { path: named(toToolkit, false) },
  storedToolkit: { path: named(toToolkit, true) },
  guarded: { path: named(guarded, false) },
  storedGuarded: { path: named(guarded, true) },
  turns: { path: turns(false) },
  storedTurns: { path: turns(true) },
  gateway: { path: gateway }
}

const cell = (title: string, said: typeof runs | string | undefined, check: () => Promise<void>) => {
  if (said === runs) it(title, check)
  else if (said) it.skip(`${title}: ${said}`, check)
  else it(title, () => assert.fail("this cell is missing: let it run, or say why the rule does not apply"))
}

// most rules provoke warnings
beforeEach(() => {
  const printed = vi.spyOn(console, "error").mockReturnValue()
  return () => printed.mockRestore()
})

for (const { cells, check, name } of [...rules, ...defaults, ...limits, ...advice])
  describe(name, () => {
    for (const [column, { path, restarting }] of Object.entries(columns)) {
      const stated = cells[sameAs[column] ?? (column as Column)]
      const said = stated === noLog && path.hasLog === true ? runs : stated
      cell(column, said, () => check(path, makeWorld()))
      if (restarting !== undefined && said === runs)
        cell(`${column}, with restarts`, cells.restart, () => check(restarting, makeWorld()))
    }
  })
