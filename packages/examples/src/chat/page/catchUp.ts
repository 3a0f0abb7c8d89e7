/**
 * `useChat` knows only the responses to its own requests. So while none of those is open, this hook loads the history now and
 * then, and follows an answer that is being written. That brings what another tab has done, and what an outage has hidden.
 */
import type { UseChatHelpers } from "@ai-sdk/react"
import type { UIMessage } from "ai"
import { useEffect, useEffectEvent, useState } from "react"
import type { Outbox } from "./outbox"
import { isUnreachable, loadHistory, pause } from "./server"

const pollMillis = 2000
const lookMillis = 100

const isBeingAnswered = (last: UIMessage | undefined): boolean =>
  last !== undefined && (last.metadata as { readonly end?: string } | undefined)?.end === undefined

/** Returns the error of the last try, if it has failed. */
export const useCatchUp = (
  chat: UseChatHelpers<UIMessage>,
  outbox: Outbox,
  hasOpenRequest: boolean
): Error | undefined => {
  const [failure, setFailure] = useState<Error>()
  const isIdle = useEffectEvent(() => !hasOpenRequest && outbox.state.unsent.length === 0)
  const show = useEffectEvent((history: Array<UIMessage>) => {
    if (isUnreachable(chat.error)) chat.clearError()
    chat.setMessages(history)
    outbox.forgetShownIn(history)
  })
  const { id, resumeStream } = chat
  useEffect(() => {
    let isMounted = true
    const catchUp = async (isFirst: boolean): Promise<void> => {
      const before = outbox.state
      const history = await loadHistory(id)
      // the user has done something meanwhile
      if (!isMounted || !isIdle() || outbox.state !== before) return
      show(history)
      setFailure(undefined)
      // the history cannot hold the error of the last answer, but the first stream repeats it
      if (isFirst || isBeingAnswered(history.at(-1))) await resumeStream()
    }
    // one try at a time, however long it takes
    const repeat = async (): Promise<void> => {
      for (let triedAt = 0; isMounted; await pause(lookMillis)) {
        const isDue = outbox.state.accepted.length > 0 || (!document.hidden && Date.now() >= triedAt + pollMillis)
        if (!isDue || !isIdle()) continue
        await catchUp(triedAt === 0).catch((error: unknown) => (setFailure(error as Error), pause(1000)))
        triedAt = Date.now()
      }
    }
    void repeat()
    return () => void (isMounted = false)
  }, [id, outbox, resumeStream])
  return failure
}
