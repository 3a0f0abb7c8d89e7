/**
 * Condenses the results of the eval into the scoreboard, and renders its page.
 */
import { arch, platform } from "node:os"
import { posix } from "node:path"
import type { Result } from "../src/Eval.ts"
import { faultsOf, returnsOf } from "../src/Render.ts"
import { rows } from "./cells.ts"

type Texts = { readonly [name: string]: string }

/** The results of one tool layer. */
export interface Layer {
  readonly name: string
  readonly version: string
  /** The path of its adapter, from the root of the repository. */
  readonly adapter: string
  readonly settings: string
  readonly passed: number
  readonly played: number
  /** By scenario: `ok`, `n/a`, `broken`, or the checks that failed. */
  readonly scenarios: Texts
  /** By scenario: seconds until each return. */
  readonly returns: Texts
  /** By the title of a row in `cells.ts`. */
  readonly behaviour: Texts
  readonly failures: ReadonlyArray<string>
}

/** The contents of `scoreboard.json`. */
export interface Board {
  readonly day: string
  readonly machine: string
  /** The pinned versions of the peers. */
  readonly versions: Texts
  readonly layers: ReadonlyArray<Layer>
}

const verdictOf = ({ score, verdict }: Result): string => {
  if (verdict !== "failed") return verdict === "passed" ? "ok" : verdict
  return (score?.marks ?? []).flatMap((mark) => (mark.verdict === "failed" ? [mark.check] : [])).join(", ")
}

const layerOf = (results: ReadonlyArray<Result>): Layer => {
  const { module, name, settings, version } = results[0]!.runner
  const folder = module.includes("/peers/") ? "peers" : "src/runners"
  const own = new Map(results.map((result) => [result.scenario, result]))
  const played = results.filter(({ verdict }) => verdict !== "n/a")
  return {
    name,
    version: version ?? "-",
    adapter: `packages/eval/${folder}/${module.split("/").at(-1)!.replace(/\.js$/, ".ts")}`,
    settings: settings ?? "-",
    passed: played.filter(({ verdict }) => verdict === "passed").length,
    played: played.length,
    scenarios: Object.fromEntries(results.map((result) => [result.scenario, verdictOf(result)])),
    returns: Object.fromEntries(played.map((result) => [result.scenario, returnsOf(result)])),
    behaviour: Object.fromEntries(rows.map(({ cell, title }) => [title, cell(own) ?? "n/a"])),
    failures: faultsOf(results)
  }
}

/** Groups the results by layer, in the order in which the layers first appear. */
export const boardOf = (results: ReadonlyArray<Result>, versions: Texts): Board => ({
  day: new Date().toISOString().slice(0, 10),
  machine: `${platform()} ${arch()}, Node ${process.version}`,
  versions,
  layers: [...Map.groupBy(results, ({ runner }) => runner.name).values()].map(layerOf)
})

const lineOf = ({ adapter, name, passed, played, scenarios, version }: Layer): string => {
  const failed = Object.values(scenarios).filter((verdict) => verdict !== "ok" && verdict !== "n/a")
  const checks = [...new Set(failed.flatMap((verdict) => verdict.split(", ")))].sort()
  const link = posix.relative("packages/eval", adapter)
  return `| [${name}](${link}) | ${version} | ${passed} of ${played} | ${checks.join(", ")} |`
}

/** The page `packages/eval/SCOREBOARD.md`. */
export const pageOf = ({ day, layers, machine }: Board): string => `# Scoreboard

These are the results of [the adversarial eval](README.md) for Toolscope, and for other ways to run the tool
calls of an agent. \`npm run outside peers\` wrote this page on ${day} (${machine}), with pinned
versions and a scripted model.

A layer passes a scenario if no [check](README.md#checks) fails. Scenarios that need a feature that the layer
lacks do not count. Each name links to an adapter with the settings that the layer's documentation recommends. If you
know better ones, change the adapter.

| layer | version | scenarios passed | checks that failed in some scenario |
| --- | --- | --- | --- |
${layers.map(lineOf).join("\n")}

[\`scoreboard.json\`](peers/scoreboard.json) has each layer's settings, its result and time in every
scenario, and all failures. To repeat one scenario and keep its ledger, run
\`npx --no-install toolscope eval --runner packages/eval/peers/ADAPTER.ts --scenario NAME --journal DIR\`.

The two code modes run each turn as a program. The AI SDK's asks for one approval at a time, so it fails every scenario
that has several questions.

In the loop on effect/ai, the tools that need an approval have \`once\`.
Toolscope for the AI SDK leaves approvals to the AI SDK, so \`partial\` does not count for it. \`@cloudflare/codemode\` is
not measured, because its runtime needs Cloudflare Workers.
`
