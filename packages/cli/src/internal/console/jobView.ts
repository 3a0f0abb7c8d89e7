/**
 * Says for what a job waits, and lets a person stop or retry it.
 */
import { Session } from "@toolscope/core"
import { type Content, markup } from "@toolscope/trace/internal/shared/story"
import * as Effect from "effect/Effect"
import { waitStatuses } from "../sessions/jobWaits.ts"
import type { Told } from "../sessions/stories.ts"
import { linkTo, orProblem, Problem, type Visit } from "./parts.ts"

const nextRunOf = (isServed: boolean): string =>
  isServed ? "Its runner does the rest." : "Your application must run it again."

export const waitOf = ({ job }: Told): Content => {
  if (job?.wait === undefined) return false
  const { for: cause, nestedJob, why } = job.wait
  const { tone, words } = waitStatuses[cause]
  const link = nestedJob !== undefined && markup` <a href="${linkTo({ session: nestedJob })}">${nestedJob}</a>`
  const next = cause === "run" && ` ${nextRunOf(job.isServed)}`
  return markup`<p class="box outcome ${tone}"><span class="text"><b>${words}.</b> ${why}${link}.${next}</span></p>`
}

/** A stop is for good, so it takes a second click. */
const stopForm = (id: string): Content => markup`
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

export const jobFormsOf = ({ id, job, state }: Told): Content =>
  job !== undefined && [job.canStop && stopForm(id), state === "failed" && retryForm(id)]

/** Returns the sentence that confirms the stop. */
export const stopJob = ({ stories }: Visit, id: string): Effect.Effect<string, Problem> =>
  Effect.flatMap(orProblem(Session.stop(stories.log, id)), (isStopped) =>
    isStopped
      ? Effect.succeed("The job is stopped.")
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
