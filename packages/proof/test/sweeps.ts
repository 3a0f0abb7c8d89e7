import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as fanouts from "../src/sweep/fanouts.ts"
import * as sessions from "../src/sweep/sessions.ts"

/** Interrupts the owner of each fan-out at every step, or at `sample` evenly spread steps. */
export const testFanouts = (sample?: number): void => {
  const steps = sample === undefined ? "every step" : "many steps"
  describe(`a fan-out whose owner is interrupted at ${steps} keeps all laws, and returns within the drain`, () => {
    for (const name of fanouts.names) {
      it.effect(name, () =>
        Effect.gen(function* () {
          // a warning is logged once in a process, and adds steps to that run alone
          yield* fanouts.sweep(name, { only: 0 })
          const { steps, swept } = yield* fanouts.sweep(name, sample === undefined ? {} : { sample })
          assert.isAbove(steps, 50)
          assert.isAtLeast(swept, sample ?? steps)
        })
      )
    }
  })
}

/** Interrupts only at `sample` steps. `npm run proof sweep` interrupts at every step. */
export const testSessions = (sample: number): void => {
  describe("a session whose owner is interrupted at many steps keeps all laws, and returns within the drain", () => {
    for (const name of sessions.names) {
      it.effect(name, () =>
        Effect.gen(function* () {
          const { steps, swept } = yield* sessions.sweep(name, { sample })
          assert.isAbove(steps, 200)
          assert.isAtLeast(swept, sample)
        })
      )
    }
  })
}
