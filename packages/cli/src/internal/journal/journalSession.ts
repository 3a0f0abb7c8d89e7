/**
 * Takes the events of one session from a journal file, with those of the sessions that its handlers open. Holds no
 * other events, because a journal may cover years.
 */
import type { Journal } from "@toolscope/core"
import { Format } from "@toolscope/trace"
import { isObject } from "effect/Predicate"
import * as Schema from "effect/Schema"
import { type Damage, readEvents } from "./journalReader.ts"

export interface Taken {
  readonly events: ReadonlyArray<Journal.Event>
  /** The sessions that no handler has opened, in the order in which they began. */
  readonly sessions: ReadonlyArray<string>
  /** Whether the file has no events at all. */
  readonly isEmpty: boolean
  readonly damage: Damage
}

const isKnown = Schema.is(Format.Event)

/** Without a `wanted` session, takes the one that began last. */
export const takeSession = async (path: string, wanted: string | undefined): Promise<Taken> => {
  const sessions = new Set<string>()
  /** The outermost session around each nested session, and around each run. */
  const [topOfSession, topOfRun] = [new Map<string, string>(), new Map<string, string>()]
  let kept: Array<readonly [Journal.Event, number]> = []
  let [chosen, isEmpty] = [wanted, true]
  const damage = await readEvents(path, (event, line) => {
    isEmpty = false
    const around = "inside" in event && isObject(event.inside) ? topOfRun.get(event.inside.run) : undefined
    if (around !== undefined) topOfSession.set(event.session, around)
    const top = topOfSession.get(event.session) ?? event.session
    if (event.type === "fanout.opened") {
      topOfRun.set(event.run, top)
      if (wanted === undefined && !sessions.has(top)) [chosen, kept] = [top, []]
      sessions.add(top)
    }
    if (top === chosen) kept.push([event, line])
  })
  const events = kept.flatMap(([event, line]) => {
    if (isKnown(event)) return [event]
    damage.add(line, "this Toolscope does not know such an event")
    return []
  })
  return { events, sessions: [...sessions], isEmpty, damage }
}
