import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Tool } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import { Effect } from "effect"
import { vi } from "vitest"

const setup = Effect.void
const call = () => Fanout.call(Tool.make("mail", { contract: Contract.irreversible, handler: () => Effect.sleep(5) }))

const sweeps = {
  everyStep: (invariant: () => void) => Sweep.everyStep({ setup, program: call, invariant }),
  everyFault: (invariant: () => void) => Sweep.everyFault({ setup, start: call, invariant }),
  everyRace: (invariant: () => void) => Sweep.everyRace({ setup, actors: () => ({ user: call() }), invariant })
}

/** Returns what the sweep writes to standard error if each run takes this long. */
const outputOf = async (name: keyof typeof sweeps, millisPerRun: number): Promise<ReadonlyArray<string>> => {
  let nowMillis = 0
  const clock = vi.spyOn(process, "uptime").mockImplementation(() => nowMillis / 1_000)
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true)
  try {
    await Effect.runPromise<unknown, unknown>(sweeps[name](() => void (nowMillis += millisPerRun)))
    return write.mock.calls.map(([text]) => String(text))
  } finally {
    clock.mockRestore()
    write.mockRestore()
  }
}

it.each(["everyStep", "everyFault", "everyRace"] as const)(
  "a long %s shows its progress, and a short one nothing",
  async (name) => {
    const [first = ""] = await outputOf(name, 6_000)
    assert.match(first, new RegExp(`^toolscope: ${name} has made [23] of about \\d+ runs, about \\d+ (s|min) left\n$`))
    assert.isEmpty(await outputOf(name, 0))
  }
)

it("one long run of everyFault says which it is", async () => {
  let nowMillis = 0
  const clock = vi.spyOn(process, "uptime").mockImplementation(() => nowMillis / 1_000)
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true)
  try {
    const takeLong = Effect.sync(() => (nowMillis += 20_000))
    const subject = { setup, start: () => Effect.andThen(takeLong, call), invariant: () => true }
    await Effect.runPromise(Sweep.everyFault(subject, { only: [] }))
    const expected = "toolscope: everyFault has made 0 runs, and has been in the run { only: [] } for 20 s\n"
    assert.deepStrictEqual(write.mock.calls, [[expected]])
  } finally {
    clock.mockRestore()
    write.mockRestore()
  }
})
