/**
 * Carries each `fetch` and marked request of a run. An abort ends the client's wait at once, but reaches the server only after the request.
 */
import type { TrafficHooks } from "../../faults/http/pendingRequests.ts"
import { onNextImmediate } from "../../sweep/realClock.ts"
import { subscribeToChannel, type Restore } from "../../sweep/watching.ts"
import type { Stage } from "../stage.ts"
import { type Caller, callerStorage, currentCaller, mayBeDelayed } from "./caller.ts"
import { Exchange } from "./exchange.ts"
import { isInputWithheld } from "./withholdInput.ts"

const fetchWithAbort = (
  caller: Caller,
  exchange: Exchange,
  signal: AbortSignal,
  send: (signal: AbortSignal) => Promise<Response>
): Promise<Response> =>
  new Promise((resolve, reject) => {
    const controller = new AbortController()
    // a signal of our own, because the caller's may serve many requests, and must also abort the body
    const derivedSignal = AbortSignal.any([signal])
    let isSent = false
    const forwardAbort = (): void => {
      if (isSent && derivedSignal.aborted) controller.abort(derivedSignal.reason)
    }
    const onSent = (): void => {
      isSent = true
      forwardAbort()
    }
    const onAbort = (): void => {
      reject(derivedSignal.reason)
      forwardAbort()
    }
    derivedSignal.addEventListener("abort", onAbort, { once: true })
    controller.signal.addEventListener("abort", () => caller.stage.clockHolds.add({ kind: "abort" }))
    // A fake `fetch` has no socket that reports the sending, so a request also counts as sent once its answer is next in order.
    exchange
      .sendAndReceive(() => callerStorage.run({ ...caller, onSent }, send, controller.signal), onSent)
      .then(resolve, reject)
  })

export const makeTrafficHooks = (stage: Stage): TrafficHooks => ({
  add: (_label, hasEnded, request) =>
    stage.clockHolds.add({ kind: "http", hasEnded, isParked: () => isInputWithheld(request?.socket) }),
  deliver: (send) => {
    const caller = currentCaller()
    return caller !== undefined && mayBeDelayed(caller)
      ? new Exchange(caller, "request", "a request").sendAndReceive(send)
      : send()
  },
  fetch: (target, signal, send) => {
    const caller = currentCaller()
    if (caller === undefined || !mayBeDelayed(caller)) return send(undefined)
    const exchange = new Exchange(caller, "request", target)
    return signal === undefined
      ? exchange.sendAndReceive(() => send(undefined))
      : fetchWithAbort(caller, exchange, signal, send)
  }
})

export const watchSending = (): ReadonlyArray<Restore> => {
  const senders = new WeakMap<object, Caller | undefined>()
  return [
    subscribeToChannel("undici:request:create", ({ request }) => senders.set(request, currentCaller())),
    subscribeToChannel("undici:request:bodySent", ({ request }) => {
      const onSent = senders.get(request)?.onSent
      if (onSent !== undefined) onNextImmediate(onSent)
    })
  ]
}
