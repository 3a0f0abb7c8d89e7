/**
 * Runs before each test file. Writes the traces of its tests to the folder that `TOOLSCOPE_RECORDINGS` names.
 */
import { tmpdir } from "node:os"
import { afterAll, afterEach, beforeEach, vi } from "vitest"
import { beginTrace, endTrace } from "./hooks.ts"
import { normalize } from "./normalize.ts"
import { seedCrypto } from "./random.ts"
import { type Trace, writeRecording } from "./recordings.ts"

const folder = process.env["TOOLSCOPE_RECORDINGS"]!
const machine = { root: process.cwd(), temporaryFolder: tmpdir() }
const startOfEachTest = Date.UTC(2027, 0, 15, 8)

const recording: Record<string, Trace> = {}
let file: string | undefined

/** Numbers the tests that share a name. */
const findFreeName = (name: string, count = 1): string => {
  const numbered = count === 1 ? name : `${name} (${count})`
  return Object.hasOwn(recording, numbered) ? findFreeName(name, count + 1) : numbered
}

beforeEach(({ task }) => {
  seedCrypto(`${task.file.name} ${findFreeName(task.fullTestName)}`)
  if (vi.isFakeTimers()) vi.setSystemTime(startOfEachTest)
  beginTrace()
})

afterEach(({ task }) => {
  const trace = normalize(endTrace(), machine)
  const hasFailed = task.result?.state === "fail" && trace.length > 0
  file = task.file.name
  recording[findFreeName(task.fullTestName)] = hasFailed ? [...trace, ["failure", "of the test"]] : trace
})

afterAll(() => {
  if (file !== undefined) writeRecording(folder, file, recording)
})
