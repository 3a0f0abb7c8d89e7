/**
 * Says why a held call of a `Program` waits, in the form that `waits.ts` stores.
 *
 * Say a payment has not succeeded. Its service may have refused it, its answer may be lost, or its process may have ended
 * while it ran. Or it has happened, and the job lacks its result. Each case has a method of `CallWaits`.
 *
 * A tool that `actsAtStart` is one write as a whole, whose result is the tool's. Any other marks each of its writes as a
 * commit, which has a result of its own.
 */
import * as Schema from "effect/Schema"
import * as Contract from "../../../Contract.ts"
import * as ContractRules from "../../data/contractRules.ts"
import * as codec from "../../data/json/codec.ts"
import { omitUndefined, sanitizeWhole } from "../../data/json/json.ts"
import { landsWithinMillisOf } from "../../duplicates/writes.ts"
import { listInFlight } from "../../engine/calls/inFlight.ts"
import type { LiveRun } from "../../engine/state/liveRun.ts"
import type { WriteWait } from "../../log/inbox/records.ts"
import type { Over } from "../../run/event.ts"
import type { CallFacts } from "../../run/facts.ts"
import { type OpenWrite, type Verdicts, voidResultOf } from "./verdicts.ts"

/** Whether a person who confirms that the write has happened must also enter its result, and in which schema. */
const describeResult = (success: codec.AnySchema | undefined): Pick<WriteWait, "needsResult" | "schema"> => {
  if (voidResultOf(success) !== undefined) return {}
  const schema = success && codec.of(success).jsonSchema()
  return { needsResult: true, ...(schema && { schema: sanitizeWhole(schema) }) }
}

/** The inbox checks the value of a commit as it does the result of a tool. */
export const asResultOfCommit = (success: codec.AnySchema | undefined): { readonly success: codec.AnySchema } => ({
  success: success ?? Schema.Unknown
})

/** An attempt that was left behind may send until it ends, so its `landsWithin` always counts. */
const findInFlight = ({ call, key, live }: OpenWrite, end?: Over): Pick<WriteWait, "inFlight"> => {
  const millis = landsWithinMillisOf(call.spec.contract, live.context.services)
  const landsAt = listInFlight(live.context, live.engine).find((request) => request.key === key)?.landsAt
  const since = end?.type === "leftBehind" ? live.engine.instant().time : landsAt && landsAt - millis
  return omitUndefined({ inFlight: since === undefined ? undefined : { since, millis } })
}

export class CallWaits {
  /** Knows the ids of calls and of their inbox entries, the earlier waits, and what the inbox has settled. */
  private readonly verdicts: Verdicts

  constructor(verdicts: Verdicts) {
    this.verdicts = verdicts
  }

  /** The wait of a call that has nothing in doubt. */
  ofRefusal(live: LiveRun, call: CallFacts, why: string): WriteWait {
    const { node, tool } = call.spec
    // Jobs with the same `outage` share one alert. That is the tool's name as a rule. But the steps of a loop are named
    // after their items, so group those by their error.
    const outage = node.options.isStep === true ? `a step: ${why}` : tool.name
    return { why: `${tool.name}: ${why}`, needsPerson: false, call: this.verdicts.callIdOf(live, call), outage }
  }

  /** The wait of a write whose attempt has just ended. `success` is the schema of its result. */
  ofLostAnswer(write: OpenWrite, success: codec.AnySchema | undefined, why: string, end: Over): WriteWait {
    const doubt = this.ofDoubt(write, write.call.spec.contract, why)
    return { ...doubt, ...describeResult(success), ...findInFlight(write, end) }
  }

  /** An earlier wait knows more than the log: the error, when the answer was lost, and the schema of a commit. */
  ofOrphan(write: OpenWrite, contract: Contract.Contract, why: string): WriteWait {
    const doubt = this.ofDoubt(write, contract, why)
    const earlierWait = this.verdicts.findEarlierWait(this.verdicts.entryOf(write))
    if (earlierWait !== undefined) return { ...earlierWait, needsPerson: doubt.needsPerson }
    const result = Contract.actsAtStart(contract) && describeResult(write.call.spec.tool.success)
    return { ...doubt, ...result, ...findInFlight(write) }
  }

  ofMissingResult(write: OpenWrite, success: codec.AnySchema | undefined): WriteWait {
    const { call, key, live } = write
    const { contract, tool } = call.spec
    const actsAtStart = Contract.actsAtStart(contract)
    const operatorResult = this.verdicts.findResult(write, actsAtStart ? tool : asResultOfCommit(success))
    const why =
      operatorResult?._tag === "Failure"
        ? `it has happened, but its schema rejects the result that it was given: ${codec.describeIssues(operatorResult.failure)}`
        : "it has happened, and its result is unknown"
    const result = describeResult(success)
    return {
      ...this.ofRefusal(live, call, why),
      ...result,
      needsPerson: result.needsResult === true,
      entry: this.verdicts.findEntryForResult(write, { isListedAsDoubt: actsAtStart }),
      key,
      hasHappened: true
    }
  }

  private ofDoubt(write: OpenWrite, contract: Contract.Contract, why: string): WriteWait {
    const { call, key, live } = write
    const needsPerson = !ContractRules.canContinueAfterDoubt(contract)
    return { ...this.ofRefusal(live, call, why), needsPerson, entry: this.verdicts.entryOf(write), key }
  }
}
