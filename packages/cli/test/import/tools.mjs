// The tools of the files that `toolscope run --snapshot` has written. Each call adds a line to the file LEDGER.
import { Contract, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { appendFileSync } from "node:fs"

const acts = (name, approval) =>
  Tool.make(name, {
    approval,
    contract: Contract.irreversible,
    handler: () => Effect.sync(() => (appendFileSync(process.env.LEDGER, `${name}\n`), `${name} done`))
  })
export default [acts("book", "never"), acts("pay", "always")]
