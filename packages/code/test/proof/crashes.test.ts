import { it } from "vitest"
import { survivesCrashes } from "../crashes.ts"
import { useVirtualTime } from "../../../../scripts/vitest/virtualClock.ts"

useVirtualTime()

const [first = 13, last = 100] = process.env["SEEDS"]?.split("-").map(Number) ?? []

it.each(Array.from({ length: last - first + 1 }, (_, i) => first + i))(
  "random program %i survives five crashes",
  (seed) => survivesCrashes(seed, 5)
)
