/**
 * Stops one call of a session. The console has only the log, so it leaves a request in the session's mailbox.
 */
import {
  hasRequestStoppedCall,
  hasStopRequest,
  nameOpenCall,
  postStopRequest
} from "@toolscope/core/internal/shared/stops"
import { type Call, callsIn, isOpen, markup, type View } from "@toolscope/trace/internal/shared/story"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type { Told } from "../sessions/stories.ts"
import { orProblem, Problem, type Visit } from "./parts.ts"

const describeStop = ({ job }: Told, { lane }: Call): string => {
  const doubt = lane.mayAct ? " If its request is under way, it may happen all the same." : ""
  const next =
    job === undefined
      ? "The model reads that you have stopped it, and continues."
      : "Unless the job's code handles the stop, the job fails or cannot continue. To give up the whole job, stop that instead."
  return `A stop is for good: this call is never sent again.${doubt} ${next}`
}

/** A stop is for good, so it takes a second click. A call that waits for a person is denied in the inbox. */
export const stopFormIn =
  (told: Told): View["actions"] =>
  (call) => {
    const { entries, id, lane } = call
    if (lane.outcome !== undefined || lane.endedWithCaller || entries.some(isOpen)) return false
    return markup`
      <form id="stop-${id}" class="decide" data-entry="${id}">
        <input type="hidden" name="session" value="${told.id}">
        <details>
          <summary>Stop this call…</summary>
          <p>${describeStop(told, call)}</p>
          <button value="stopCall">Stop the call for good</button>
        </details>
      </form>`
  }

/** The call that a person has stopped, if its job has died of that. The job's reason then quotes that of the stop. */
export const findFatalStop = ({ job, story }: Told): Call | undefined => {
  const why = job?.wait?.for === "operator" ? job.wait.why : ""
  return callsIn(story.steps).find(({ stop }) => stop !== undefined && why.includes(`was stopped: ${stop}`))
}

const notStopped = (): Problem =>
  new Problem({
    status: 409,
    message: "Nothing was stopped: the call is not running, or is a step that its program needs."
  })

/** `id` is that of the call in its story. Returns the sentence that confirms the stop. */
export const stopCall = ({ by, stories }: Visit, session: string, id: string): Effect.Effect<string, Problem> =>
  Effect.gen(function* () {
    const { log } = stories
    const call = callsIn((yield* stories.find(session))?.story.steps ?? []).find((one) => one.id === id)
    const name = call && (yield* nameOpenCall(log, session, { ...call.run, path: call.lane.path }))
    if (name === undefined) return yield* notStopped()
    yield* postStopRequest(log, session, { name, reason: `${by} stopped this call in the console` })
    const patience = { schedule: Schedule.spaced("200 millis"), times: 25 }
    const isWaiting = yield* Effect.repeat(hasStopRequest(log, session, name), { ...patience, while: (waits) => waits })
    if (yield* hasRequestStoppedCall(log, session, name)) return "The call is stopped."
    return isWaiting ? "Not stopped yet: your request waits for a process that runs this session." : yield* notStopped()
  }).pipe(orProblem)
