/**
 * Stores what the tests did. A folder has a subfolder for each test file, and in it each distinct recording of that file.
 */
import { hash } from "node:crypto"
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { gunzipSync, gzipSync } from "node:zlib"

/** What the hooks see. Each must see something in a run of all tests. */
export const kinds = ["model request", "AI SDK request", "tick", "run event", "agent event"] as const

export type Kind = (typeof kinds)[number]

/** Only the last entry of a test that has failed is a `failure`. */
export type Entry = readonly [kind: Kind | "failure", json: string]

/** What one test did, in order. */
export type Trace = ReadonlyArray<Entry>

/** One run of one file, by the names of its tests. */
export type Recording = Readonly<Record<string, Trace>>

export const writeRecording = (folder: string, file: string, recording: Recording): void => {
  const text = JSON.stringify(recording)
  const subfolder = join(folder, encodeURIComponent(file))
  mkdirSync(subfolder, { recursive: true })
  // worktrees share the cache, so a recording appears whole or not at all
  const draft = join(subfolder, `${process.pid}.draft`)
  writeFileSync(draft, gzipSync(text, { level: 1 }))
  renameSync(draft, join(subfolder, `${hash("sha1", text)}.gz`))
}

const listRecordings = (folder: string, file: string): ReadonlyArray<string> => {
  const subfolder = join(folder, encodeURIComponent(file))
  const names = existsSync(subfolder) ? readdirSync(subfolder) : []
  return names.filter((name) => name.endsWith(".gz")).map((name) => join(subfolder, name))
}

export const isRecorded = (folder: string, file: string): boolean => listRecordings(folder, file).length > 0

export const readRecordings = (folder: string, file: string): ReadonlyArray<Recording> =>
  listRecordings(folder, file).map((path) => JSON.parse(gunzipSync(readFileSync(path)).toString()) as Recording)

export const listRecordedFiles = (folder: string): ReadonlyArray<string> =>
  existsSync(folder) ? readdirSync(folder).map(decodeURIComponent).toSorted() : []
