import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { live } from "../lives.ts"

it.effect("100 random chats lose no message, pay for none twice, and tell the model the truth", () =>
  Effect.forEach(
    Array.from({ length: 100 }, (_, i) => 2_000 + i),
    live
  ).pipe(
    Effect.map((skips) =>
      assert.isAbove(
        skips.reduce((sum, one) => sum + one),
        50
      )
    )
  )
)
