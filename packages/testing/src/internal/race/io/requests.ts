/**
 * Carries each `fetch` and marked request of a run. An abort ends the client's wait at once, but reaches the server only after the request.
 */
import type { Traffic } from "../../faults/http/flights.ts"
import { onNextTurn } from "../../sweep/realClock.ts"
import { listen, type Restore } from "../../sweep/watching.ts"
import type { Stage } from "../stage.ts"
import { type Caller, callers, currentCaller, isRacing } from "./caller.ts"
import { Exchange } from "./exchange.ts"
import { isGated } from "./gate.ts"

const fetchWithAbort = (
  caller: Caller,
  exchange: Exchange,
  signal: AbortSignal,
  send: (signal: AbortSignal) => Promise<Response>
): Promise<Response> =>
  new Promise((resolve, reject) => {
    const controller = new AbortController()
    // a signal of our own, because the caller's may serve many requests, and must also abort the body
    const aborted = AbortSignal.any([signal])
    let isSent = false
    const forwardAbort = (): void => {
      if (isSent && aborted.aborted) controller.abort(aborted.reason)
    }
    const onSent = (): void => {
      isSent = true
      forwardAbort()
    }
    const onAbort = (): void => {
      reject(aborted.reason)
      forwardAbort()
    }
    aborted.addEventListener("abort", onAbort, { once: true })
    controller.signal.addEventListener("abort", () => caller.stage.holds.add({ kind: "abort" }))
    // a fake `fetch` has no socket, so its turn stands for the sending
    exchange.carry(() => callers.run({ ...caller, onSent }, send, controller.signal), onSent).then(resolve, reject)
  })

export const trafficOf = (stage: Stage): Traffic => ({
  add: (_words, hasEnded, request) =>
    stage.holds.add({ kind: "http", hasEnded, isParked: () => isGated(request?.socket) }),
  deliver: (send) => {
    const caller = currentCaller()
    return caller !== undefined && isRacing(caller) ? new Exchange(caller, "request", "a request").carry(send) : send()
  },
  fetch: (target, signal, send) => {
    const caller = currentCaller()
    if (caller === undefined || !isRacing(caller)) return send(undefined)
    const exchange = new Exchange(caller, "request", target)
    return signal === undefined ? exchange.carry(() => send(undefined)) : fetchWithAbort(caller, exchange, signal, send)
  }
})

export const watchSending = (): ReadonlyArray<Restore> => {
  const senders = new WeakMap<object, Caller | undefined>()
  return [
    listen("undici:request:create", ({ request }) => senders.set(request, currentCaller())),
    listen("undici:request:bodySent", ({ request }) => {
      const onSent = senders.get(request)?.onSent
      if (onSent !== undefined) onNextTurn(onSent)
    })
  ]
}
