/**
 * Reads the events of a journal file one at a time.
 *
 * - **Damage is named, and the rest is read.** A crash leaves a line that was cut off, and later runs append behind it.
 * - **A later format is refused.** Its events could say that a run is unfinished.
 */
import { type Journal } from "@toolscope/core"
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"
import * as TextFile from "@toolscope/core/internal/shared/textFile"
import { isObject } from "effect/Predicate"
import { existsSync, statSync } from "node:fs"
import { describe } from "../describe.ts"
import { oneLine } from "../terminal/text.ts"
import { type Line, readLines } from "./lines.ts"

const maxNamed = 5

/** The lines of a journal that are not events. */
export class Damage {
  count = 0
  private readonly named: Array<string> = []

  add(line: number, why: string): void {
    if (this.count++ < maxNamed) this.named.push(`line ${line} is left out: ${why}`)
  }

  warnings(path: string): ReadonlyArray<string> {
    const more = this.count - maxNamed
    return [...this.named, ...(more > 0 ? [`${more} more lines are left out`] : [])].map((text) =>
      oneLine(`toolscope: the journal ${path} is damaged: ${text}`)
    )
  }
}

const blank = /^\s*(?:\/\/.*|\/\*.*\*\/\s*)?$/

/** Only a line that `JSON.stringify` would write again is sure to repeat no key. */
const parse = (line: string): unknown => {
  try {
    const json: unknown = JSON.parse(line)
    if (JSON.stringify(json).length === line.length) return json
  } catch {
    // the careful reader says why
  }
  return JSON.parse(ExactJson.stringify(TextFile.parseJson(line)))
}

/** Returns the event of a line, why it is none, or `undefined` for a blank line or a comment. Throws for a later format. */
export const eventOf = (line: Line): Journal.Event | { readonly why: string } | undefined => {
  if (typeof line !== "string") return line
  if (blank.test(line)) return undefined
  let json: unknown
  try {
    json = parse(line)
  } catch (error) {
    const isCut = line.startsWith("{") && describe(error).includes("unexpected end")
    return { why: isCut ? "it was cut off" : describe(error).replaceAll("line 1, ", "") }
  }
  if (isObject(json) && typeof json["toolscope"] === "number" && json["toolscope"] > 1)
    throw new Error(`it has format version ${json["toolscope"]}, and this Toolscope reads version 1: update Toolscope`)
  const isEvent = isObject(json) && typeof json["seq"] === "number" && typeof json["session"] === "string"
  return isEvent ? (json as Journal.Event) : { why: "it is not an event" }
}

/**
 * Calls `onEvent` for the events of a file. A file that is missing, or is a pipe, has none. To save time, a line that
 * looks whole is not parsed unless it `mayMatter`.
 */
export const readEvents = async (
  path: string,
  onEvent: (event: Journal.Event, line: number) => void,
  mayMatter: (line: string) => boolean = () => true
): Promise<Damage> => {
  const damage = new Damage()
  if (!existsSync(path) || !statSync(path).isFile()) return damage
  await readLines(path, (line, number) => {
    if (typeof line === "string" && line.startsWith('{"toolscope":1,') && line.endsWith("}") && !mayMatter(line)) return
    let event: ReturnType<typeof eventOf>
    try {
      event = eventOf(line)
    } catch (error) {
      throw new Error(`line ${number}: ${describe(error)}`, { cause: error })
    }
    if (event === undefined) return
    if ("seq" in event) onEvent(event, number)
    else damage.add(number, event.why)
  })
  return damage
}

export type Unfinished = Pick<
  Extract<Journal.Event, { readonly type: "fanout.opened" }>,
  "toolscope" | "session" | "epoch" | "run"
>

export interface Survey {
  /** The fan-outs that have no final report, the last one last. Those inside handlers do not count. */
  readonly unfinished: ReadonlyArray<Unfinished>
  readonly damage: Damage
}

export const survey = async (path: string): Promise<Survey> => {
  const open = new Map<string, Unfinished>()
  const note = (event: Journal.Event): void => {
    if (event.type === "fanout.opened" && event.inside === undefined) {
      const { epoch, run, session, toolscope } = event
      open.set(run, { toolscope, session, epoch, run })
    }
    if (event.type === "fanout.closed" && isObject(event.report) && event.report.status !== "suspended")
      open.delete(event.run)
  }
  const damage = await readEvents(path, note, (line) => /"fanout\.(?:opened|closed)"/.test(line))
  return { unfinished: [...open.values()], damage }
}

/** The number that the next event of a session gets. */
export const nextSeqIn = async (path: string, session: string): Promise<number> => {
  let next = 0
  const name = JSON.stringify(session)
  const note = (event: Journal.Event): void => {
    if (event.session === session) next = event.seq + 1
  }
  await readEvents(path, note, (line) => line.includes(name))
  return next
}
