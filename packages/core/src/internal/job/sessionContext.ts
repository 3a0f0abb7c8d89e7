/** The context in which the code of a job opens its runs. */
import type * as Fiber from "effect/Fiber"
import * as Journal from "../../Journal.ts"
import type { Log } from "../../Log.ts"
import * as Quarantine from "../../Quarantine.ts"
import { Admission } from "../admission/admission.ts"
import { Board } from "../engine/questions/state/board.ts"
import { inFlightOfSession } from "../engine/state/inFlight.ts"
import { callerOf } from "../engine/state/liveRun.ts"
import type { SessionContext } from "../engine/state/runContext.ts"
import { discardingJournal } from "../report/recorder.ts"
import { makeSessionQuarantine } from "./shared.ts"

/** The job's own runs share a journal, a quarantine and their questions, but no budget or limit. */
export const makeSessionContext = (
  { id, log }: { readonly id: string; readonly log: Log },
  fiber: Fiber.Fiber<unknown, unknown>
): SessionContext => {
  const quarantine = callerOf(fiber)?.live.context.quarantine ?? fiber.getRef(Quarantine.Current)
  return {
    id,
    journal: fiber.getRef(Journal.Current) ?? discardingJournal,
    quarantine: makeSessionQuarantine(quarantine, id, log),
    inFlight: callerOf(fiber)?.live.context.inFlight ?? inFlightOfSession(log, id),
    admission: new Admission(undefined, Infinity),
    account: undefined,
    pace: undefined,
    board: new Board(),
    caller: undefined
  }
}
