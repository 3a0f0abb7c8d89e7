import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { readFileSync } from "node:fs"
import { begin, finish } from "./world.ts"

const golden = readFileSync(new URL("golden/7669f81.ndjson", import.meta.url), "utf8")
  .trim()
  .split("\n")
  .map((line) => JSON.parse(line))

describe("seeded plans, resumed once for each reply", () => {
  it.effect.each(golden)("finishes the snapshot of plan $seed with the effects and the end of 7669f81", (run) =>
    Effect.gen(function* () {
      const ledger = [...run.before]
      const end = yield* finish(run.seed, ledger, run.snapshot)
      expect({ end, ledger }).toEqual({ end: run.end, ledger: [...run.before, ...run.after] })
    })
  )

  it.effect.each(golden)("runs plan $seed through its own snapshots as 7669f81 did", (run) =>
    Effect.gen(function* () {
      const ledger: Array<string> = []
      const { snapshot } = yield* begin(run.seed, ledger)
      const end = yield* finish(run.seed, ledger, snapshot)
      expect({ end, ledger }).toEqual({ end: run.end, ledger: [...run.before, ...run.after] })
    })
  )
})
