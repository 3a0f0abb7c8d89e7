/**
 * Says what a job is and for what it waits, and lets a person stop or retry it.
 */
import type { ProgramJob } from "@toolscope/cluster/internal/shared/programJob"
import { type Log, Session } from "@toolscope/core"
import { checkRetry, stopAsOperator } from "@toolscope/core/internal/shared/inbox"
import {
  callsIn,
  type Content,
  markup,
  plain,
  rowsOf,
  timeOf,
  valueOf,
  inOperatorWords
} from "@toolscope/trace/internal/shared/story"
import * as Effect from "effect/Effect"
import { isOverdue } from "../sessions/advice.ts"
import { type JobState, type JobWait, waitStatuses } from "../sessions/jobWaits.ts"
import type { Told } from "../sessions/stories.ts"
import { linkTo, orProblem, Problem, type Visit } from "./parts.ts"
import { consequencesOfStop } from "./relatives.ts"

const nextRunOf = (isServed: boolean): string =>
  isServed ? "Its runner does the rest." : "Your application must run it again."

const linksTo = (jobs: ReadonlyArray<string>): Content =>
  jobs.map((session, i) => [i > 0 && ", ", markup`<a href="${linkTo({ session })}">${plain(session, 100)}</a>`])

export const dueOf = ({ at, words }: NonNullable<JobWait["due"]>): Content =>
  isOverdue(at, Date.now())
    ? markup`It was due at ${timeOf(at)}, but no process has run it since`
    : [words, " ", timeOf(at)]

export const waitOf = ({ due, for: cause, jobs = [], why }: JobWait, isServed: boolean): Content => {
  const { tone, words } = waitStatuses[cause]
  const reason = why !== "" && [" ", inOperatorWords(why), jobs.length > 0 && " ", linksTo(jobs), "."]
  const next = cause === "run" && ` ${nextRunOf(isServed)}`
  return markup`<p class="box outcome ${tone}"><span class="text"><b>${words}.</b>${reason}${due && [" ", dueOf(due), "."]}${next}</span></p>`
}

export const programRowsOf = (program: ProgramJob | undefined): ReadonlyArray<readonly [string, Content]> => [
  ["Program", program?.program],
  ["Input", program?.input !== undefined && valueOf(program.input, 5_000)],
  ["Result", program?.result !== undefined && valueOf(program.result, 5_000)],
  ["Failure", program?.failure !== undefined && valueOf(program.failure, 5_000)],
  ["Parent", linksTo(program?.parents ?? [])],
  ["Queued behind it", linksTo(program?.queuedAfter ?? [])]
]

const maxFailures = 5

export const stopRowOf = (stop: JobState["stop"]): readonly [string, Content] => [
  "Stopped",
  stop && [`by ${stop.by ?? "the application"}, at `, timeOf(stop.at)]
]

/** "End this job" closes the job's entry in the inbox, which has its own time. */
const endRowOf = ({ entries, job }: Told): readonly [string, Content] => {
  const closed = entries.find((entry) => entry.review === "unfinished" && entry.closed !== undefined)?.closed
  if (closed === undefined) return stopRowOf(job?.stop)
  const { at, by = "an operator", note } = closed
  return ["Ended", markup`<span class="text">by ${by}, at ${timeOf(at!)}${note !== undefined && `: ${note}`}</span>`]
}

const maxSignals = 10

const unreadSignalsOf = ({ unreadSignals }: JobState): Content => {
  const rows = unreadSignals
    .slice(0, maxSignals)
    .map(
      ({ id, name, sentAt }) =>
        markup`<div class="text">${timeOf(sentAt)}: ${plain(name, 100)}, with the id ${plain(id, 100)}</div>`
    )
  return unreadSignals.length > maxSignals ? [...rows, `and ${unreadSignals.length - maxSignals} more`] : rows
}

/** The error of a held call names its tool already. */
const withTool = (tool: string, error: string): string => (error.startsWith(`${tool}: `) ? error : `${tool}: ${error}`)

export const jobFactsOf = (told: Told, children: Content): Content => {
  const { job, program, state, story } = told
  if (job === undefined) return false
  const { earlierFailures, wait } = job
  const hasFailed = state === "failed" || wait?.for === "operator"
  const failed = hasFailed ? callsIn(story.steps).findLast(({ error }) => error !== undefined) : undefined
  const failures = earlierFailures
    .slice(-maxFailures)
    .map(({ at, why }) => markup`<div class="text">${timeOf(at)}: ${plain(inOperatorWords(why), 500)}</div>`)
  return [
    wait && waitOf(wait, job.isServed),
    rowsOf([
      ...programRowsOf(program),
      ["Children", children],
      ["Unread signals", unreadSignalsOf(job)],
      endRowOf(told),
      [
        "Last failed call",
        failed && markup`<span class="text">${plain(withTool(failed.tool, failed.error!), 500)}</span>`
      ],
      ["Earlier failures", failures]
    ])
  ]
}

/** A stop is for good, so it takes a second click. Its consequences stand outside the form, which no refresh updates. */
export const stopForm = (stories: Visit["stories"], id: string): Effect.Effect<Content, Log.LogError> =>
  Effect.map(
    consequencesOfStop(stories, id),
    (consequences) => markup`
      <details id="confirm-stop-${id}">
        <summary>Stop this job…</summary>
        <p>A stop is for good. The job's questions close, and it undoes the writes that must not remain.</p>${consequences}
        <form id="stop-job-${id}" class="decide" data-entry="${id}"><button value="stopJob">Stop it for good</button></form>
      </details>`
  )

const retryForm = (id: string): Content => markup`
  <form id="retry-job-${id}" class="decide" data-entry="${id}">
    <button value="retryJob">Retry this job</button>
    <span class="meta">It continues at its failed call. Finished calls keep their results.</span>
  </form>`

const retryOf = (log: Log.Log, id: string): Effect.Effect<Content, Log.LogError> =>
  checkRetry(log, id).pipe(
    Effect.as(retryForm(id)),
    Effect.catchTag("NotRetried", ({ why }) =>
      Effect.succeed(markup`<p class="meta text">This job cannot be retried: ${why}.</p>`)
    )
  )

export const jobFormsOf = (stories: Visit["stories"], { id, job, state }: Told): Effect.Effect<Content, Log.LogError> =>
  Effect.all([
    job?.canStop === true ? stopForm(stories, id) : Effect.undefined,
    job !== undefined && state === "failed" ? retryOf(stories.log, id) : Effect.undefined
  ])

/** Returns the sentence that confirms the stop. */
export const stopJob = ({ by, stories }: Visit, id: string): Effect.Effect<string, Problem> =>
  Effect.flatMap(orProblem(stopAsOperator(stories.log, id, by)), (isStopped) =>
    isStopped
      ? Effect.succeed("The job is being stopped.")
      : new Problem({ status: 409, message: "Nothing was stopped: the job has ended, or is a chat." })
  )

/** Returns the sentence that confirms the retry. */
export const retryJob = ({ stories }: Visit, id: string): Effect.Effect<string, Problem> =>
  Session.retry(stories.log, id).pipe(
    Effect.catchTag("NotRetried", ({ message }) => new Problem({ status: 409, message })),
    Effect.andThen(stories.find(id)),
    Effect.map((told) => `The job continues at its failed call. ${nextRunOf(told?.job?.isServed === true)}`),
    orProblem
  )
