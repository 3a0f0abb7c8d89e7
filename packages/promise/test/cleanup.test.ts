/**
 * After a stop, a promise tool may release what it holds, and may start nothing else.
 */
import { assert, it, vi } from "@effect/vitest"
import { call, composite, contract, run, tool } from "../src/index.ts"

type Step = (name: "lock" | "work" | "unlock" | "pay", options?: { readonly cleanup: boolean }) => Promise<unknown>

/** Stops the handler after a second. Returns the calls that have begun. */
const stopDuring = async (
  execute: (step: Step, waitForStop: () => Promise<never>) => Promise<unknown>
): Promise<string> => {
  using _ = vi.spyOn(console, "error").mockReturnValue()
  const did: Array<string> = []
  const rejectAtStop = (signal: AbortSignal) =>
    new Promise<never>((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)))
  const tools = {
    lock: tool({ name: "lock", contract: contract.idempotent, execute: () => did.push("lock") }),
    work: tool({
      name: "work",
      contract: contract.idempotent,
      execute: (_, { signal }) => (did.push("work"), rejectAtStop(signal))
    }),
    unlock: tool({ name: "unlock", contract: contract.idempotent, execute: () => did.push("unlock") }),
    pay: tool({ name: "pay", contract: contract.request(), execute: () => did.push("pay") })
  }
  const outer = composite({
    name: "export",
    tools: Object.values(tools),
    execute: (_, { fanout, signal }) =>
      execute(
        (name, options) => fanout({ call: name }, options),
        () => rejectAtStop(signal)
      )
  })
  const stop = new AbortController()
  setTimeout(() => stop.abort(), 1_000)
  await run(call(outer), { signal: stop.signal })
  return did.join(" ")
}

const cases: ReadonlyArray<readonly [string, Parameters<typeof stopDuring>[0], string]> = [
  [
    "a finally releases its lock",
    (step) => step("lock").then(() => step("work").finally(() => step("unlock"))),
    "lock work unlock"
  ],
  ["a catch makes no request", (step) => step("lock").then(() => step("work").catch(() => step("pay"))), "lock work"],
  ["a catch does not retry", (step) => step("lock").then(() => step("work").catch(() => step("work"))), "lock work"],
  [
    "a handler that ignores the stop takes no next step",
    (step, waitForStop) => step("lock").then(() => waitForStop().catch(() => step("unlock"))),
    "lock"
  ],
  [
    "a declared cleanup makes any call",
    (step, waitForStop) => waitForStop().finally(() => step("pay", { cleanup: true })),
    "pay"
  ],
  [
    "cleanup: false starts nothing",
    (step) => step("lock").then(() => step("work").catch(() => step("unlock", { cleanup: false }))),
    "lock work"
  ]
]

it.each(cases)("%s", async (_, execute, expected) => assert.strictEqual(await stopDuring(execute), expected))
