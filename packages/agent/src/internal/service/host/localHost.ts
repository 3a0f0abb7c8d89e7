/**
 * The host that runs chats in this process. The service needs only its log, so `serve` runs only for an application that
 * calls or wraps it.
 */
import * as Effect from "effect/Effect"
import type { Host, Place, Requests } from "../../options/host.ts"
import { makeDispatch } from "./dispatch.ts"
import { earlierHosts } from "./earlierHosts.ts"
import { makeWorkPoller } from "./workPoller.ts"

export const isLocalHost = ({ serve }: Host): boolean => "isLocal" in serve

export const localHost = (place: Place): Host => {
  const { log } = place
  const serve: Host["serve"] = Effect.fnUntraced(function* (name, work) {
    const dispatch = yield* makeDispatch({
      log,
      service: `${name}#host`,
      work: ({ session }) => Effect.as(work(session, requests), undefined)
    })
    const requests: Requests = { start: dispatch.start, run: dispatch.run }
    yield* makeWorkPoller({ dispatch, oldHosts: earlierHosts(log, name) })
    return requests
  })
  return { ...place, serve: Object.assign(serve, { isLocal: true }) }
}
