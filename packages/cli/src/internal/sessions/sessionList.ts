/**
 * Finds the sessions for `toolscope sessions list`. The database filters by time and cuts the pages. The other filters
 * need the ticks of a session, so we read page after page until enough sessions have passed them.
 */
import type { SqlLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import type { ListFlags } from "../args/sessionsArguments.ts"
import { timeOf } from "../args/time.ts"
import { fault, Refusal } from "../refusal.ts"
import { flag, shellLine } from "../terminal/shell.ts"
import { nameOf, orRefuse } from "./logs.ts"
import { type Summary, summaryOf } from "./summary.ts"

export interface Listed {
  readonly found: ReadonlyArray<Summary>
  /** The value of `--after` for the next page, if there is one. */
  readonly next: string | undefined
}

/** Each page makes the database look at every session, so pages for a filter are not small. */
const filteredPage = 1_000

const cursorOf = ({ id, updatedAt }: Summary): string => `t${updatedAt}.${Buffer.from(id).toString("base64url")}`

const placeOf = (cursor: string | undefined): Effect.Effect<SqlLog.Page["after"], Refusal> => {
  if (cursor === undefined) return Effect.succeed(undefined)
  const [, time, id] = /^t(\d{1,15})\.([\w-]*)$/.exec(cursor) ?? []
  return id === undefined
    ? new Refusal({
        faults: [fault(`--after ${cursor}: copy the value that the previous page has printed`, "BadUsage")]
      })
    : Effect.succeed({ id: Buffer.from(id, "base64url").toString(), updatedAt: Number(time) })
}

const passes = ({ outcome, state, tool }: ListFlags, session: Summary): boolean =>
  (state === undefined || session.state === state) &&
  ((tool ?? outcome) === undefined ||
    session.runs.some(({ report }) =>
      report.calls.some((call) => (tool ?? call.tool) === call.tool && (outcome ?? call.outcome) === call.outcome)
    ))

export const findSessions = (flags: ListFlags, target: string, log: SqlLog.PagedLog): Effect.Effect<Listed, Refusal> =>
  Effect.gen(function* () {
    const times = { since: yield* timeOf("--since", flags.since), before: yield* timeOf("--before", flags.before) }
    const isFiltered = (flags.state ?? flags.tool ?? flags.outcome) !== undefined
    // one more shows whether a next page exists
    const limit = flags.limit === undefined ? undefined : Math.max(flags.limit + 1, isFiltered ? filteredPage : 0)
    const found: Array<Summary> = []
    for (let after = yield* placeOf(flags.after); ;) {
      const page = yield* orRefuse(target, log.page({ ...times, limit, after }))
      for (const session of page) {
        const summary = yield* orRefuse(target, summaryOf(log, session))
        if (!passes(flags, summary)) continue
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
    ...(["tool", "outcome", "state", "since", "before", "limit"] as const).flatMap((name) =>
      flag(`--${name}`, flags[name]?.toString())
    ),
    ...flag("--after", next)
  ])
