/**
 * Finds the reasons why a snapshot cannot be carried over. A handler that waits runs again from its top, and a run
 * without a log would run the child runs of that handler again. So those child runs must have changed nothing.
 */
import type { Call, Fanout, Snapshot } from "./format.ts"
import { suspendedInChildRunMessage } from "./take.ts"

/**
 * Says why this release cannot resume a snapshot, whatever the plan and the tools. Returns an empty list if it can. Use
 * it before you upgrade, to find the snapshots that the old release has to finish.
 *
 * @deprecated Store the run in a log: see `Session.run`.
 * @category Deprecated
 * @since 0.2.0
 */
export const obstaclesOf = ({ fanout }: Snapshot): ReadonlyArray<string> => [
  ...(fanout.obstacles ?? []),
  ...fanout.calls.flatMap((call) => {
    if (call.state !== "waiting" && call.state !== "idle") return []
    const innerCalls = callsInside(call)
    if (innerCalls.some(({ state }) => state === "waiting")) return [`call ${call.id} ${suspendedInChildRunMessage}`]
    const effects = [...call.effects.filter(({ adopted }) => adopted), ...innerCalls.flatMap(({ effects }) => effects)]
    const repeatedKeys = effects.flatMap(({ key, state }) => (state === "absent" ? [] : [key]))
    return repeatedKeys.length === 0
      ? []
      : [`call ${call.id} would repeat the effects of its child runs (${repeatedKeys.join(", ")})`]
  })
]

const callsInside = ({ nested }: Call): ReadonlyArray<Call> =>
  nested.flatMap((fanout: Fanout | null) => fanout?.calls.flatMap((call) => [call, ...callsInside(call)]) ?? [])
