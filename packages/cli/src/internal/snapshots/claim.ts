/**
 * Claims a snapshot with a file beside it. The file has the name and the format that `toolscope resume` gave it, so
 * neither command continues a snapshot that the other has taken.
 */
import * as Result from "effect/Result"
import { existsSync, readFileSync, realpathSync, writeFileSync } from "node:fs"
import { hostname } from "node:os"
import { NotImportable, type Snapshot } from "./format.ts"

interface Claim {
  readonly at?: string
  readonly ended?: { readonly status: string; readonly snapshot?: string }
  readonly importedInto?: string
}

/** Uses the real path, so that two names of one file share a claim. */
export const claimPathOf = (file: string, { snapshot }: Snapshot): string => `${realpathSync(file)}.${snapshot}.claimed`

export const refuseIfClaimed = (path: string): void => {
  if (!existsSync(path)) return
  // a claim that was cut off still counts
  const { at, ended, importedInto }: Claim = Object(
    Result.getOrUndefined(Result.try((): unknown => JSON.parse(readFileSync(path, "utf8"))))
  )
  if (importedInto !== undefined)
    throw new NotImportable(`it was imported into ${importedInto} at ${at}, as ${path} says. Continue it there`)
  if (ended === undefined)
    throw new NotImportable(
      `a process has resumed it, and has not said how that ended. If that process is gone, check which calls it made. To run the waiting calls anyway, delete ${path}`
    )
  const successor = ended.snapshot === undefined ? "" : `. Import ${ended.snapshot} instead`
  throw new NotImportable(`it was resumed at ${at}, and that run ended as ${ended.status}, as ${path} says${successor}`)
}

/** Fails if the claim exists. */
export const writeClaim = (path: string, { runId, snapshot }: Snapshot, importedInto: string): void => {
  const at = new Date().toISOString()
  const claim = {
    snapshot,
    runId,
    pid: process.pid,
    host: hostname(),
    at,
    ended: { at, status: "imported" },
    importedInto
  }
  writeFileSync(path, `${JSON.stringify(claim)}\n`, { flag: "wx", mode: 0o600, flush: true })
}
