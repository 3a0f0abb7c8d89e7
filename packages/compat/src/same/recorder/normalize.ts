/**
 * Turns what a hook has seen into JSON, without the parts that depend on the machine or on the layout of the source. Pure.
 */
import type { Kind, Trace } from "./recordings.ts"

/** Taken before a hook replaces it. */
const { stringify } = JSON

const toPlain = (_: string, value: unknown): unknown => {
  if (typeof value === "bigint") return `${value}n`
  if (value instanceof Error) return { name: value.name, message: value.message }
  return value instanceof Uint8Array ? Buffer.from(value).toString("base64") : value
}

const sortKeys = (_: string, value: unknown): unknown =>
  typeof value === "object" && value !== null && !Array.isArray(value)
    ? Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)))
    : value

/** A model reads the keys of a schema or a result in order. In a tick or an event, their order means nothing. */
export const serialize = (kind: Kind, seen: object): string => {
  try {
    if (kind.endsWith("request")) return stringify(sortKeys("", seen), toPlain)
    // sorts in a second pass, because `stringify` would not notice a cycle among the sorted copies
    return stringify(JSON.parse(stringify(seen, toPlain)), sortKeys)
  } catch {
    // a test may pass a circular value, or one whose getter throws, and the hook must not fail that test
    return '"not JSON"'
  }
}

export interface Machine {
  /** The tree whose tests run. */
  readonly root: string
  readonly temporaryFolder: string
}

/** In JSON, and in JSON that is nested in a string. */
const stackFrames = /\\+n\s+at (?:[^"\\]|\\+[^n"\\])*/g
const sourceFiles = /(?:file:\/\/)?<root>\/packages\/[\w-]+\/src\/[\w./-]+(?::\d+)*/g
const positions = /(?<=\.[cm]?[jt]s):\d+:\d+/g
const temporaryNames = /(<tmp>\/[\w.-]*)[A-Za-z\d]{6}(?![\w.-])/g
const ports = /(?<=(?:localhost|127\.0\.0\.1):)\d{5}/g
const processIds = /("pid\\*":)\d+/g
const randomIds = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|(?<=[a-z]_)[\da-v]{16}(?![\da-z])/g
/** The number of a user's message is its time, but at least one more than the last number in this process. */
const messageNumbers = /(?<="heard":)\d{13}/g
/** Effect 3 counts the fibers of a process. */
const fiberIds = /(?<=by fibers: )#\d+/g

/** Numbers values by their first use, so that a trace still shows which of them are equal. */
const makeNumbering = (label: string): ((value: string) => string) => {
  const numbers = new Map<string, number>()
  return (value) => {
    if (!numbers.has(value)) numbers.set(value, numbers.size + 1)
    return `<${label} ${numbers.get(value)}>`
  }
}

export const normalize = (trace: Trace, { root, temporaryFolder }: Machine): Trace => {
  const numberId = makeNumbering("id")
  const numberMessage = makeNumbering("message")
  return trace.map(([kind, json]) => [
    kind,
    json
      .replace(stackFrames, "")
      .replaceAll(root, "<root>")
      .replaceAll(temporaryFolder, "<tmp>")
      .replace(sourceFiles, "<source>")
      .replace(positions, "")
      .replace(temporaryNames, "$1<random>")
      .replace(ports, "<port>")
      .replace(processIds, "$1<pid>")
      .replace(fiberIds, "<fiber>")
      .replace(messageNumbers, numberMessage)
      .replace(randomIds, numberId)
  ])
}
