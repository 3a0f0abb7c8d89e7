/**
 * Stops one call of a session. The console has only the log, so it leaves a request in the session's mailbox.
 */
import {
  hasRequestStoppedCall,
  hasStopRequest,
  nameOpenCall,
  postStopRequest
} from "@toolscope/core/internal/shared/stops"
import { callsIn, isOpen, markup, type View } from "@toolscope/trace/internal/shared/story"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { orProblem, Problem, type Visit } from "./parts.ts"

/** A call that waits for a person is denied in the inbox. */
export const stopFormIn =
  (session: string): View["actions"] =>
  ({ entries, id, lane }) =>
    lane.outcome === undefined &&
    !lane.endedWithCaller &&
    !entries.some(isOpen) &&
    markup`<form id="stop-${id}" class="decide" data-entry="${id}"><input type="hidden" name="session" value="${session}"><button value="stopCall">Stop this call</button></form>`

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
