/**
 * `useChat` shows a message or an approval at once, and never repeats its request. This transport repeats each one, in
 * order, until it reaches the server. That is safe, because the routes do nothing twice for a repeated request.
 */
import { DefaultChatTransport, type UIMessage } from "ai"
import { useState } from "react"

/** A request that does not reach the server fails with a TypeError, or with one of these statuses from a proxy. */
const unreachableStatuses = [502, 503, 504]

const fetchUntilReached: typeof fetch = async (url, init) => {
  for (;;) {
    try {
      const response = await fetch(url, init)
      if (!unreachableStatuses.includes(response.status)) return response
    } catch (error) {
      if (!(error instanceof TypeError)) throw error
    }
    await new Promise((resolve) => setTimeout(resolve, 1000))
  }
}

/** `unsent` has the ids of the messages whose text or approvals the server has not accepted. */
export const useOutbox = () => {
  const [unsent, setUnsent] = useState<ReadonlyArray<string>>([])
  const [transport] = useState(() => {
    let previous: Promise<unknown> = Promise.resolve()
    const send: typeof fetch = async (url, init) => {
      if (typeof init?.body !== "string") return fetch(url, init)
      const { messages } = JSON.parse(init.body) as { readonly messages: ReadonlyArray<UIMessage> }
      const id = messages.at(-1)?.id ?? ""
      setUnsent((ids) => [...ids, id])
      const request = previous.then(() => fetchUntilReached(url, init))
      previous = Promise.allSettled([request])
      const response = await request
      if (response.ok) setUnsent((ids) => ids.filter((other) => other !== id))
      return response
    }
    return new DefaultChatTransport({ fetch: send })
  })
  return { transport, unsent }
}
