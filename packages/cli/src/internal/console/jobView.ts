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
  pill,
  plain,
  rowsOf,
  timeOf,
  valueOf
} from "@toolscope/trace/internal/shared/story"
import * as Effect from "effect/Effect"
import { isOverdue } from "../sessions/advice.ts"
import { type JobState, type JobWait, waitStatuses } from "../sessions/jobWaits.ts"
import type { Told } from "../sessions/stories.ts"
import { linkTo, orProblem, Problem, type Visit } from "./parts.ts"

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
  const reason = why !== "" && [" ", why, jobs.length > 0 && " ", linksTo(jobs), "."]
  const next = cause === "run" && ` ${nextRunOf(isServed)}`
  return markup`<p class="box outcome ${tone}"><span class="text"><b>${words}.</b>${reason}${due && [" ", dueOf(due), "."]}${next}</span></p>`
}

export const programRowsOf = (program: ProgramJob | undefined): ReadonlyArray<readonly [string, Content]> => [
  ["Program", program?.program],
  ["Input", program?.input !== undefined && valueOf(program.input, 5_000)],
  ["Parent", linksTo(program?.parents ?? [])],
  ["Queued behind it", linksTo(program?.queuedAfter ?? [])]
]

const maxFailures = 5

export const stopRowOf = (stop: JobState["stop"]): readonly [string, Content] => [
  "Stopped",
  stop && [`by ${stop.by ?? "the application"}, at `, timeOf(stop.at)]
]

const maxChildren = 10

/** The step that runs a child succeeds however the child ends, so show the status of the child itself. */
export const childrenOf = (stories: Visit["stories"], { story }: Told): Effect.Effect<Content, Log.LogError> => {
  const ids = [
    ...new Set(callsIn(story.steps).flatMap(({ tool }) => /^toolscope\/(?:run|start) (.+)/s.exec(tool)?.[1] ?? []))
  ]
  const rows = Effect.forEach(ids.slice(0, maxChildren), (id) =>
    Effect.map(stories.find(id), (child) => markup`<div>${linksTo([id])} ${child && pill(child.status)}</div>`)
  )
  return Effect.map(rows, (shown) => [
    ...shown,
    ...(ids.length > maxChildren ? [`and ${ids.length - maxChildren} more`] : [])
  ])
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

export const jobFactsOf = ({ job, program, state, story }: Told, children: Content): Content => {
  if (job === undefined) return false
  const { earlierFailures, stop, wait } = job
  const hasFailed = state === "failed" || wait?.for === "operator"
  const failed = hasFailed ? callsIn(story.steps).findLast(({ error }) => error !== undefined) : undefined
  const failures = earlierFailures
    .slice(-maxFailures)
    .map(({ at, why }) => markup`<div class="text">${timeOf(at)}: ${plain(why, 500)}</div>`)
  return [
    wait && waitOf(wait, job.isServed),
    rowsOf([
      ...programRowsOf(program),
      ["Children", children],
      ["Unread signals", unreadSignalsOf(job)],
      stopRowOf(stop),
      [
        "Last failed call",
        failed && markup`<span class="text">${plain(withTool(failed.tool, failed.error!), 500)}</span>`
      ],
      ["Earlier failures", failures]
    ])
  ]
}

/** A stop is for good, so it takes a second click. */
export const stopForm = (id: string): Content => markup`
  <form id="stop-job-${id}" class="decide" data-entry="${id}">
    <details>
      <summary>Stop this job…</summary>
      <p>A stop is for good. The job's questions close, and it undoes the writes that must not remain.</p>
      <button value="stopJob">Stop it for good</button>
    </details>
  </form>`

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

export const jobFormsOf = (log: Log.Log, { id, job, state }: Told): Effect.Effect<Content, Log.LogError> =>
  Effect.map(job !== undefined && state === "failed" ? retryOf(log, id) : Effect.undefined, (retry) => [
    job?.canStop === true && stopForm(id),
    retry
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
