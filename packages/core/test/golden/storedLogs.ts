/**
 * The fixtures in `VERSION/stored`. Each holds the sessions of one log as that release wrote them, and what it read from
 * them. Never rewrite one: users have such logs.
 */
import { Inbox, Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import type { Json } from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import type { Tick } from "../../src/internal/log/stored/ticks.ts"
import { StoredNames } from "./storedNames.ts"

/** By session or mailbox: its ticks, and every entry that was posted to it. */
export type Sessions = Readonly<
  Record<string, { readonly ticks: ReadonlyArray<Json>; readonly mail: ReadonlyArray<Log.Mail> }>
>

export interface Fixture {
  readonly file: string
  /** The story of the log. */
  readonly about: string
  readonly sessions: Sessions
  /** The result of {@link replay} in the release that wrote the fixture. */
  readonly replayed: object
}

export const readFixtures = (): ReadonlyArray<Fixture> =>
  globSync("*/stored/*.json", { cwd: import.meta.dirname })
    .toSorted()
    .map((file) => ({ file, ...JSON.parse(readFileSync(join(import.meta.dirname, file), "utf8")) }))

export const readFrozenTypes = (): StoredNames =>
  new StoredNames(
    ["ticks", "openings", "events", "ends", "mail", "rows"].map(
      (name) => new URL(`../../src/internal/log/stored/${name}.ts`, import.meta.url)
    )
  )

const ticksIn = (sessions: Sessions): ReadonlyArray<Tick> =>
  Object.values(sessions).flatMap(({ ticks }) => ticks as unknown as ReadonlyArray<Tick>)

/** Copies the sessions into a log, and sets the test's clock to a minute after their last tick. */
export const restore = Effect.fnUntraced(function* (log: Log.Log, sessions: Sessions) {
  yield* TestClock.setTime(Math.max(0, ...ticksIn(sessions).map(({ time }) => time)) + 60_000)
  for (const [id, { mail, ticks }] of Object.entries(sessions)) {
    if (ticks.length > 0) {
      const opened = yield* log.open(id)
      ticks.forEach(opened.append)
      yield* opened.flush
    }
    for (const entry of mail) yield* log.post(id, entry)
  }
})

const replaySession = (log: Log.Log, id: string) =>
  Effect.all({
    status: Session.status(log, id),
    runs: Effect.map(Session.runs(log, id), (runs) => runs.map(({ report, state }) => ({ state, report }))),
    journal: Effect.map(Session.journal(log, id), (events) => events.map(({ type }) => type).join(" ")),
    questions: Session.questions(log, id)
  })

/** Replays the events of each session without its program, and lists the inbox. Returns the results as JSON. */
export const replay = Effect.fnUntraced(function* (sessions: Sessions) {
  const log = Log.memory()
  yield* restore(log, sessions)
  const ids = Object.keys(sessions).filter((id) => sessions[id]!.ticks.length > 0)
  const listInbox = (query: Inbox.Query) =>
    Effect.map(Inbox.list(log, { review: false, ...query }), ({ items }) => items)
  const kinds = ["approval", "question", "doubt", "undo", "error", "stalled"] as const
  const results = yield* Effect.all({
    sessions: Effect.all(Object.fromEntries(ids.map((id) => [id, replaySession(log, id)]))),
    open: listInbox({ kinds }),
    closed: listInbox({ kinds, closed: true })
  })
  return JSON.parse(JSON.stringify(results)) as object
})

/** The frozen types that {@link findNames} looks for. */
export const typesInSessions = [
  "Tick",
  "NestedJobNote",
  "Mail",
  "StopRequest",
  "SignalRecord",
  "ParentRecord",
  "ClaimRecord",
  "Records"
]

export const findNames = (names: StoredNames, sessions: Sessions): void => {
  const ticks = ticksIn(sessions)
  const turns = ticks.flatMap(({ parts, turn }) => [turn, ...parts.map((part) => part.turn)])
  const notes = turns
    .flatMap((turn) => turn?.after ?? [])
    .flatMap((mark) => /^~note1(.*)~invalid$/s.exec(mark)?.[1] ?? [])
  names.find("Tick", ticks)
  names.find(
    "NestedJobNote",
    notes.map((note) => JSON.parse(note))
  )
  for (const [id, { mail }] of Object.entries(sessions)) {
    names.find("Mail", mail)
    for (const { question, reply } of mail) {
      if (!("answer" in reply)) continue
      const kind = question.split(" ")[0]!
      if (id.endsWith("#toolscope-inbox")) names.find("Records", [{ [kind]: reply.answer }])
      else if (id.endsWith("#toolscope-once")) names.find("ClaimRecord", [reply.answer])
      else if (kind === "stopCall") names.find("StopRequest", [reply.answer])
      else if (kind === "?signal") names.find("SignalRecord", [reply.answer])
      else if (kind === "parent") names.find("ParentRecord", [reply.answer])
    }
  }
}

/** These types declare each field once for all their kinds. */
const kindWithSharedFields = /^(Over|Parking|Doubt|Question|InboxEntry)\(\w+\)\./

const withoutSharedKind = (name: string): string => name.replace(kindWithSharedFields, "$1.")

/** The names that no data had. Each kind needs a fixture, but a field that several kinds share needs only one. */
export const listUncovered = (names: StoredNames, types: ReadonlyArray<string>): ReadonlyArray<string> => {
  const missing = new Set(names.listMissing(types))
  const found = names.listDeclared(types).filter((name) => !missing.has(name))
  const covered = new Set(found.map(withoutSharedKind))
  return [...new Set([...missing].map(withoutSharedKind))].filter((name) => !covered.has(name))
}
