import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { live } from "./lives.ts"

it.effect(
  "a chat loses no message, pays for none twice, and tells the model the truth, whatever happens to its processes",
  () =>
    Effect.forEach(
      Array.from({ length: 8 }, (_, seed) => seed),
      live
    ).pipe(
      Effect.map((skips) =>
        assert.isAbove(
          skips.reduce((sum, one) => sum + one),
          3
        )
      )
    )
)
