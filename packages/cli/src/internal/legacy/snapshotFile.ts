/**
 * Reads and writes snapshot files. A file is written whole or not at all, and only its owner can read it. We replace a
 * file only if its snapshot has been resumed, so no run loses its snapshot to another.
 */
import { Snapshot, TextFile } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { randomBytes } from "node:crypto"
import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  fsyncSync,
  linkSync,
  openSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeSync
} from "node:fs"
import { basename, dirname, join } from "node:path"
import { tmpdir } from "node:os"
import { describe } from "../describe.ts"
import { type Fault, fault } from "../refusal.ts"
import type { Step } from "../tools/sources.ts"

export interface SnapshotFile {
  /** The real path, so that two names of one file share a claim. */
  readonly path: string
  readonly snapshot: Snapshot.Snapshot
}

/** The file that says who has resumed this snapshot. */
export const claimPath = (path: string, id: string): string => `${path}.${encodeURIComponent(id)}.claimed`

export const readSnapshot = (path: string): Step<SnapshotFile | undefined> => {
  const wrong = (message: string, tag: Fault["_tag"]) => ({ value: undefined, faults: [fault(message, tag)] })
  let text: string
  try {
    text = TextFile.decode(readFileSync(path))
  } catch (error) {
    return wrong(`the snapshot ${path} cannot be read: ${describe(error)}`, "BadFile")
  }
  let json: unknown
  try {
    json = JSON.parse(text)
  } catch (error) {
    return wrong(`the snapshot ${path} is not JSON: ${describe(error)}`, "BadJson")
  }
  const snapshot = Effect.runSync(Effect.result(Snapshot.decode(json)))
  if (Result.isFailure(snapshot)) return wrong(`${path}: ${snapshot.failure.message}`, "BadSnapshot")
  return { value: { path: realpathSync(path), snapshot: snapshot.success }, faults: [] }
}

/** Checks that a snapshot can be written to this path. `own` is the id of the snapshot that is being resumed. */
export const checkTarget = (path: string, own?: string): ReadonlyArray<Fault> => {
  try {
    accessSync(dirname(path), constants.W_OK)
  } catch (error) {
    return [fault(`no snapshot can be written to ${path}: ${describe(error)}`, "BadFile")]
  }
  if (!existsSync(path) || mayReplace(path, own)) return []
  return [
    fault(`${path} exists, and is not a snapshot that has been resumed: name another file, or move it`, "BadFile")
  ]
}

const mayReplace = (path: string, own?: string): boolean => {
  try {
    const { snapshot, toolscope } = JSON.parse(readFileSync(path, "utf8")) as Record<string, unknown>
    if (toolscope !== 1 || typeof snapshot !== "string") return false
    return snapshot === own || existsSync(claimPath(realpathSync(path), snapshot))
  } catch {
    return false
  }
}

/** Falls back to the working and the temporary folder, because the snapshot is all that remains of its run. */
export const writeSnapshot = (
  wanted: string,
  snapshot: Snapshot.Snapshot
): { readonly path: string | undefined; readonly problems: ReadonlyArray<string> } => {
  const name = `${snapshot.runId.replaceAll(/[^\w.-]/g, "_")}.${encodeURIComponent(snapshot.snapshot)}.snapshot.json`
  const text = `${JSON.stringify(snapshot)}\n`
  const problems: Array<string> = []
  for (const path of [wanted, name, join(tmpdir(), name)]) {
    try {
      place(path, text)
      return { path, problems }
    } catch (error) {
      problems.push(`${path}: ${describe(error)}`)
    }
  }
  return { path: undefined, problems }
}

const place = (path: string, text: string): void => {
  // a link stays a link
  const target = existsSync(path) ? realpathSync(path) : path
  const temporary = writeBeside(target, text)
  try {
    if (existsSync(target)) {
      if (!mayReplace(target)) throw new Error("it exists already")
      renameSync(temporary, target)
    } else putNew(temporary, target)
  } finally {
    rmSync(temporary, { force: true })
  }
}

/** Fails if another process has taken the name meanwhile. */
const putNew = (temporary: string, path: string): void => {
  try {
    linkSync(temporary, path)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EEXIST") throw error
    // not every file system has links
    closeSync(openSync(path, "wx", 0o600))
    renameSync(temporary, path)
  }
}

/** Writes a temporary file beside this one, and waits for the disk. */
export const writeBeside = (path: string, text: string): string => {
  const temporary = join(dirname(path), `.${basename(path).slice(0, 100)}.${randomBytes(6).toString("hex")}.tmp`)
  const file = openSync(temporary, "wx", 0o600)
  try {
    const bytes = Buffer.from(text)
    for (let at = 0; at < bytes.length;) at += writeSync(file, bytes, at)
    fsyncSync(file)
  } finally {
    closeSync(file)
  }
  return temporary
}
