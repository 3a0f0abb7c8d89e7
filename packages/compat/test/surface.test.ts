/**
 * The guard of flags and routes, tried on edits of the real help and the real OpenAPI document.
 */
import { assert, describe, it } from "@effect/vitest"
import { Api } from "@toolscope/cluster/Api"
import * as OpenApi from "effect/http-api/OpenApi"
import { surfaceBreaks } from "../src/surface/breaks.ts"
import { commandFacts } from "../src/surface/commands.ts"
import { routeFacts } from "../src/surface/routes.ts"

const helps: Record<string, string> = {
  "": "SUBCOMMANDS\n  run    Run a plan\n",
  run: "ARGUMENTS\n  plan string    A plan\n\nFLAGS\n  --log FILE    Store it\n  --quiet, -q    Hide it\n  --approve choice    Ask (choices: always, never)\n"
}

describe("the guard of the command", () => {
  const factsAfter = async (from: string, to: string) =>
    (await commandFacts((path) => Promise.resolve((helps[path.join(" ")] ?? "").replace(from, to)))).join("\n")

  it.each([
    ["--log FILE", "--store FILE", ["toolscope run --log <value> is gone"]],
    ["--quiet, -q", "--quiet", ["toolscope run -q is gone"]],
    ["always, never", "always", ["toolscope run --approve never is gone"]],
    ["always, never)", "always, never, once)\n  --limit N    At most", []],
    ["A plan\n", "A plan\n  tools string    Its tools\n", ["toolscope run <argument 2> is now required"]],
    ["A plan\n", "A plan\n  tools string    Its tools (optional)\n", []],
    ["Run a plan", "Run it\n  stop    Stop it", []]
  ])("judges %j changed to %j", async (from, to, breaks) => {
    assert.deepStrictEqual(surfaceBreaks(await factsAfter("", ""), await factsAfter(from, to)), breaks)
  })
})

describe("the guard of the routes", () => {
  const factsAfter = (from: string, to: string) =>
    routeFacts(JSON.parse(JSON.stringify(OpenApi.fromApi(Api)).replace(from, to))).join("\n")
  const breaksAfter = (from: string, to: string) => surfaceBreaks(factsAfter("", ""), factsAfter(from, to))

  it("names a route or a field that is gone, and a field that became required", () => {
    assert.include(breaksAfter("/stop", "/halt"), "POST /v1/sessions/{id}/stop is gone")
    assert.include(breaksAfter('"updatedAt":', '"changedAt":'), "GET /v1/sessions 200 body[].updatedAt is gone")
    assert.deepStrictEqual(breaksAfter('"required":["answers"', '"required":["by","answers"'), [
      "POST /v1/sessions/{id}/replies request body.by is now required"
    ])
  })

  it("accepts a field that became optional", () => {
    assert.deepStrictEqual(breaksAfter('"required":["answers",', '"required":['), [])
  })
})
