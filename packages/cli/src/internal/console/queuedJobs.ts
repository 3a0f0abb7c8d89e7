/**
 * The rows of the queued jobs that have not begun. Such a job has no session yet, so only the index of jobs can list it.
 */
import type { Log } from "@toolscope/core"
import { isStopMark } from "@toolscope/core/internal/shared/inbox"
import { openJobRows } from "@toolscope/durable/internal/shared/jobRows"
import { type Content, lineOf, markup, pill, plain } from "@toolscope/trace/internal/shared/story"
import * as Effect from "effect/Effect"
import { waitStatuses } from "../sessions/jobWaits.ts"
import { linkTo, type Visit } from "./parts.ts"

const pageSize = 25

/** Ends with a link to the next page, if there is one. */
export const queuedRowsOf = Effect.fnUntraced(function* ({
  query,
  stories
}: Visit): Effect.fn.Return<ReadonlyArray<Content>, Log.LogError> {
  const { id = "", owner } = query
  const jobRows = yield* openJobRows(stories.log, "read")
  const below = /^\d{1,15}$/.test(query["below"] ?? "") ? Number(query["below"]) : Number.MAX_SAFE_INTEGER
  const jobs = yield* jobRows.unbegun({ partOfId: id, owner }, below, pageSize + 1)
  const rows: Array<Content> = []
  for (const { session } of jobs.slice(0, pageSize)) {
    const job = yield* stories.program(session)
    if (job === undefined || (yield* stories.log.mail(session)).some(isStopMark)) continue
    rows.push(markup`
      <li><a class="row" href="${linkTo({ session })}">
        <span class="line"><b>${plain(session, 100)}</b>${pill(waitStatuses.queue)}</span>
        <span class="brief">${plain(lineOf(job.input), 200)}</span>
        <span class="meta">has not begun · ${plain(job.program, 120)}</span>
      </a></li>`)
  }
  if (jobs.length <= pageSize) return rows
  const nextPage = linkTo({ ...query, below: String(jobs[pageSize - 1]!.position) })
  return [...rows, markup`<li><a class="more" href="${nextPage}">More jobs that have not begun</a></li>`]
})
