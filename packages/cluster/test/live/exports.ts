/** At most two exports run, and one for each customer. As a process, this is a second runner for them. */
import { Session } from "@toolscope/core"
import { Effect, Layer, Schema } from "effect"
import { appendFileSync } from "node:fs"
import { Program, Runner } from "../../src/index.ts"

export const Export = Program.make("Export", { input: Schema.Int, key: (number) => number % 3, concurrency: 2 })

export const exportsOn = (url: string, ledger: string, runner: string) => {
  const note = (sign: string, number: number) =>
    Effect.sync(() => appendFileSync(ledger, `${sign} ${number} ${runner}\n`))
  const work = (number: number) => Effect.andThen(note("+", number), Effect.delay(note("-", number), 200))
  return Export.layer((number) => Session.step("export", work(number), { success: Schema.Void })).pipe(
    Layer.provideMerge(Runner.postgres(url, { lease: "6 seconds", drain: 0 }))
  )
}

if (import.meta.main) {
  const announce = Effect.andThen(
    Effect.sync(() => process.send!("up")),
    Effect.never
  )
  await Effect.runPromise(Effect.provide(announce, exportsOn(process.argv[2]!, process.argv[3]!, "second")))
}
