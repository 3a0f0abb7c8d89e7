/**
 * Each test with hostile tools in docs/testing.md fails on the broken agents that the page names. docs.test.ts runs them as printed.
 */
import { assert, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { pages, write } from "./programs.ts"

const guide = pages.find(({ code, name }) => name.startsWith("docs/testing.md") && code.includes("makeAgent"))!

/** Collects the guide's tests, instead of registering them. */
const collecting = `import { expect } from "@effect/vitest"
export const tests = []
const it = { effect: (_, test) => tests.push(test) }`

const breaks = [
  ["no timeout", 1, 'timeout: "5 seconds", ', /seconds until the answer: expected 60\.\d+ to be less than 12/],
  ["no retry", 1, ", retry: 1", /the outcomes: expected/],
  ["no gate", 2, '{ commit: "marked" }', /the calls that wrote: expected \[.*'\/outdated'/],
  ["no asyncAfter", 2, 'asyncAfter: "15 seconds",', /the calls that wrote: expected \[.*'\/outdated'/],
  ["no budget", 3, "session: { budget: { attempts: 20 } }", /requests to the services: expected 120 to be/]
] as const

const broken = write(
  "hostile",
  breaks.map(([name, , removed]) => {
    assert.include(guide.code, removed)
    return { ...guide, name, code: guide.code.replace(/^.*"@effect\/vitest"$/m, collecting).replace(removed, "") }
  })
)

for (const [at, [name, number, , message]] of breaks.entries()) {
  it.effect(`test ${number} fails on an agent with ${name}`, () =>
    Effect.gen(function* () {
      const { tests } = yield* Effect.promise(() => import(broken[at]!.file))
      assert.lengthOf(tests, 3)
      const exit = yield* Effect.exit<void, never, never>(tests[number - 1]())
      assert(Exit.isFailure(exit), "the test passed")
      assert.match(Cause.pretty(exit.cause), message)
    })
  )
}
