/** Turns the answers of an admission into events of the runs that have asked it for permits and budgets. */
import { CallError, Overloaded } from "../../../CallError.ts"
import type { Admission, Member, Refusal } from "../../admission/admission.ts"
import type { Engine, LiveRun } from "../state/liveRun.ts"
import { refuse } from "./refuse.ts"

/** Returns whether any call was granted or refused. Refusals come first ("Refusals first"). */
export const answerPermitRequests = (admission: Admission, engine: Engine): boolean => {
  if (refuseAll(() => admission.serve(engine.age()))) return true
  const grants = admission.takeGrants()
  for (const { call, member: runAdmission, reserved } of grants)
    liveOf(runAdmission).push({ type: "granted", node: call, ...(reserved === undefined ? {} : { reserved }) })
  return grants.length > 0 || refuseAll(() => admission.turnAway())
}

const refuseAll = (nextRefusal: () => Refusal | undefined): boolean => {
  let refusal = nextRefusal()
  const refusesAny = refusal !== undefined
  for (; refusal !== undefined; refusal = nextRefusal()) applyRefusal(refusal)
  return refusesAny
}

const applyRefusal = ({ call, member: runAdmission, shortage, waiting: queueLength }: Refusal): void => {
  const live = liveOf(runAdmission)
  const { spec } = live.run.calls.get(call)!
  if (shortage !== undefined) refuse(live, spec, "budget", undefined, shortage)
  else refuse(live, spec, "overloaded", new CallError({ reason: new Overloaded({ waiting: queueLength }) }))
}

const liveOf = (runAdmission: Member): LiveRun => runAdmission.owner as LiveRun
