/**
 * Finds the sessions for `toolscope sessions list`. The database filters by time and cuts the pages. The other filters
 * need the ticks of a session, so we read page after page until enough sessions have passed them.
 */
import type { Log } from "@toolscope/core"
import type { CallReport } from "@toolscope/core/Format"
import { findUnreportedCalls } from "@toolscope/core/internal/shared/inbox"
import type { SqlLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import type { ListFlags } from "../args/sessionsArguments.ts"
import { timeOf } from "../args/time.ts"
import { fault, Refusal } from "../refusal.ts"
import { flag, shellLine } from "../terminal/shell.ts"
import { nameOf, orRefuse } from "./logs.ts"
import { type Summary, summaryOf } from "./summary.ts"

type Call = Pick<CallReport, "id" | "outcome" | "tool">

interface Found extends Summary {
  /** The calls inside other calls that match `--tool` and `--outcome`, if there are any. */
  readonly inner?: ReadonlyArray<Call>
}

export interface Listed {
  readonly found: ReadonlyArray<Found>
  /** The value of `--after` for the next page, if there is one. */
  readonly next: string | undefined
}

/** Without its index, each page makes the database look at every session, so pages for a filter are not small. */
const filteredPage = 1_000

export const cursorOf = ({ id, updatedAt }: SqlLog.StoredSession): string =>
  `t${updatedAt}.${Buffer.from(id).toString("base64url")}`

export const placeOf = (cursor: string | undefined): Effect.Effect<SqlLog.Page["after"], Refusal> => {
  if (cursor === undefined) return Effect.succeed(undefined)
  const [, time, id] = /^t(\d{1,15})\.([\w-]*)$/.exec(cursor) ?? []
  return id === undefined
    ? new Refusal({
        faults: [fault(`--after ${cursor}: copy the value that the previous page has printed`, "BadUsage")]
      })
    : Effect.succeed({ id: Buffer.from(id, "base64url").toString(), updatedAt: Number(time) })
}

const insideOf = (calls: ReadonlyArray<CallReport>): ReadonlyArray<CallReport> =>
  calls.flatMap(({ calls: inner = [] }) => [...inner, ...insideOf(inner)])

/** Returns `undefined` if the session does not pass the filters. */
const filtered = Effect.fnUntraced(function* (
  { outcome, state, tool }: ListFlags,
  log: Log.Log,
  session: Summary
): Effect.fn.Return<Found | undefined, Log.LogError> {
  const hasState = state === "stalled" ? session.stalled === true : (state ?? session.state) === session.state
  if (!hasState) return undefined
  if ((tool ?? outcome) === undefined) return session
  const matches = (call: Call) => (tool ?? call.tool) === call.tool && (outcome ?? call.outcome) === call.outcome
  const calls = session.runs.flatMap(({ report }) => report.calls)
  const inner = [...insideOf(calls), ...(yield* findUnreportedCalls(log, session.id, tool))].filter(matches)
  if (inner.length > 0) return { ...session, inner: inner.map(({ id, outcome, tool }) => ({ id, tool, outcome })) }
  return calls.some(matches) ? session : undefined
})

export const findSessions = (flags: ListFlags, target: string, log: SqlLog.PagedLog): Effect.Effect<Listed, Refusal> =>
  Effect.gen(function* () {
    const times = { since: yield* timeOf("--since", flags.since), before: yield* timeOf("--before", flags.before) }
    const isFiltered = (flags.state ?? flags.tool ?? flags.outcome) !== undefined
    // one more shows whether a next page exists
    const limit = flags.limit === undefined ? undefined : Math.max(flags.limit + 1, isFiltered ? filteredPage : 0)
    const found: Array<Found> = []
    for (let after = yield* placeOf(flags.after); ;) {
      const page = yield* orRefuse(target, log.page({ ...times, limit, after }))
      for (const session of page) {
        const summary = yield* orRefuse(
          target,
          Effect.flatMap(summaryOf(log, session), (one) => filtered(flags, log, one))
        )
        if (summary === undefined) continue
        if (found.length === flags.limit) return { found, next: cursorOf(found.at(-1)!) }
        found.push(summary)
      }
      if (page.length !== limit) return { found, next: undefined }
      after = page.at(-1)
    }
  })

/** The line that lists the next page. */
export const nextPageLine = (flags: ListFlags, next: string): string =>
  shellLine([
    ...["toolscope", "sessions", "list"],
    ...flag("--log", flags.log && nameOf(flags.log)),
    ...(["program", "status", "owner", "tool", "outcome", "state", "since", "before", "limit"] as const).flatMap(
      (name) => flag(`--${name}`, flags[name]?.toString())
    ),
    ...flag("--after", next)
  ])
