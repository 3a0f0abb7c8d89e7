import { Contract, Fanout, Plan } from "@toolscope/core"
import { call, type SessionContext, tool } from "@toolscope/promise"
import { Sweep } from "@toolscope/testing"
import * as Chats from "@toolscope/testing/chat"
import * as Promises from "@toolscope/testing/promise"
import * as Effect from "effect/Effect"
import { describe, expect, it } from "vitest"

const undisturbed = { traces: false, only: [] } as const
const program = Fanout.run(Plan.effect(Effect.void, Contract.readOnly))
const look = tool({ name: "look", contract: { effect: "none" }, execute: () => 1 })

const sweeps: Record<string, (invariant: () => any) => Promise<unknown>> = {
  "everyStep of an Effect": (invariant) => Effect.runPromise(Sweep.everyStep(Effect.void, invariant)),
  "everyStep of a subject": (invariant) =>
    Effect.runPromise(Sweep.everyStep({ setup: Effect.void, program: () => Effect.void, invariant })),
  everyFault: (invariant) =>
    Effect.runPromise(Sweep.everyFault({ setup: Effect.void, start: () => program, invariant }, undisturbed)),
  "everyFault of promises": (invariant) =>
    Promises.everyFault(
      { setup: () => 0, start: () => (session: SessionContext) => session.run(call(look)), invariant },
      undisturbed
    ),
  "everyFault of a chat": (invariant) =>
    Chats.everyFault(
      {
        setup: () => 0,
        start: () => ({ tools: { look } }),
        messages: ["Look"],
        script: [[{ call: "look" }], "Done."],
        invariant
      },
      undisturbed
    )
}

const broken = {
  false: () => false,
  "a throw": () => expect.fail("wrong"),
  "a rejection": () => Promise.reject(new Error("wrong")),
  "a failed Effect": () => Effect.fail("wrong"),
  "a promise of false": () => Promise.resolve(false),
  "an Effect of false": () => Effect.succeed(false),
  "a promise of a failed Effect": () => Promise.resolve(Effect.fail("wrong")),
  "an Effect of a rejection": () => Effect.sync(() => Promise.reject(new Error("wrong")))
}

const kept = {
  true: () => true,
  nothing: () => {},
  "a promise of true": () => Promise.resolve(true),
  "an Effect of 0": () => Effect.succeed(0),
  "an Effect of a failed Exit": () => Effect.exit(Effect.fail("expected"))
}

describe.each(Object.entries(sweeps))("%s", (_, sweep) => {
  it.each(Object.entries(broken))("fails for %s", async (_, invariant) => {
    await expect(sweep(invariant)).rejects.toMatchObject({
      reason: { _tag: "InvariantFailed" },
      message: expect.stringMatching(/wrong|returned false/)
    })
  })

  it.each(Object.entries(kept))("passes for %s", async (_, invariant) => {
    await expect(sweep(invariant)).resolves.toBeDefined()
  })
})

it("everyStep finds a leak with a plain comparison, and shows the world", async () => {
  const sweep = Sweep.everyStep({
    setup: Effect.sync(() => ({ open: 0 })),
    program: (pool) =>
      Effect.andThen(
        Effect.sync(() => pool.open++),
        Effect.sync(() => pool.open--)
      ),
    invariant: (pool) => pool.open === 0
  })
  await expect(Effect.runPromise(sweep)).rejects.toThrow(/interrupted.*it returned false for { open: 1 }/s)
})
