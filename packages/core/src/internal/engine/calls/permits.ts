/** Turns the answers of an admission into events of the runs that have asked it for permits and budgets. */
import { CallError, Overloaded } from "../../../CallError.ts"
import type { Admission, RunAdmission, AdmissionRefusal } from "../../admission/admission.ts"
import type { Engine, LiveRun } from "../state/liveRun.ts"
import { refuseCall } from "./refuse.ts"

/** Returns whether any call was granted or refused. Refusals come first ("Refusals first"). */
export const answerPermitRequests = (admission: Admission, engine: Engine): boolean => {
  if (refuseAll(() => admission.serveUntilRefusal(engine.age()))) return true
  const grants = admission.takeGrants()
  for (const { call, runAdmission, reserved } of grants)
    liveOf(runAdmission).push({ type: "granted", node: call, ...(reserved === undefined ? {} : { reserved }) })
  return grants.length > 0 || refuseAll(() => admission.refuseOverflow())
}

const refuseAll = (nextRefusal: () => AdmissionRefusal | undefined): boolean => {
  let refusal = nextRefusal()
  const refusesAny = refusal !== undefined
  for (; refusal !== undefined; refusal = nextRefusal()) applyRefusal(refusal)
  return refusesAny
}

const applyRefusal = ({ call: index, runAdmission, shortage, queueLength }: AdmissionRefusal): void => {
  const live = liveOf(runAdmission)
  const call = live.run.calls.at(index)
  if (shortage !== undefined) refuseCall(live, call, "budget", undefined, shortage)
  else refuseCall(live, call, "overloaded", new CallError({ reason: new Overloaded({ waiting: queueLength }) }))
}

const liveOf = (runAdmission: RunAdmission): LiveRun => runAdmission.liveRun as LiveRun
