/**
 * Watches real input and output while any sweep of races runs. Code without the asynchronous context of a run passes unchanged.
 */
import type * as Effect from "effect/Effect"
import { type OnResource, watchResources } from "../../sweep/resources.ts"
import { whileWatching } from "../../sweep/watching.ts"
import { currentCaller, isRacing, locateCaller } from "./caller.ts"
import { watchFileCallback, watchFiles } from "./files.ts"
import { watchTimerFunctions } from "./otherRuntimes.ts"
import { watchProcesses } from "./processes.ts"
import { watchSending } from "./requests.ts"
import { watchSockets } from "./sockets.ts"
import type { Timeout } from "./timers.ts"

const onResource: OnResource = ({ kind, resource }) => {
  const caller = currentCaller()
  if (caller === undefined) return undefined
  if (kind === "timer") return caller.timers.watch(resource as Timeout, () => locateCaller(caller))
  if (kind === "fileCallback" && isRacing(caller)) watchFileCallback(caller, resource)
  // Node also announces a synchronous job, which gets no callback
  const hasEnded = (): boolean => kind === "crypto" && !("ondone" in resource)
  return caller.stage.holds.add({ kind: "system", hasEnded })
}

export const watchingIo: <A, E, R>(sweep: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R> = whileWatching(() => [
  watchResources(onResource),
  watchProcesses(),
  ...watchTimerFunctions(),
  ...watchFiles(),
  ...watchSending(),
  ...watchSockets()
])
