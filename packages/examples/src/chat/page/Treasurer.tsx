/**
 * A chat page that uses nothing but `useChat`. The part of the address after `#` names the chat.
 */
"use client"
import { useChat } from "@ai-sdk/react"
import { getToolName, isToolUIPart, lastAssistantMessageIsCompleteWithApprovalResponses, type UIMessage } from "ai"
import { useEffect, useRef, useState } from "react"
import { Call, withLateResult } from "./Call"
import { useOutbox } from "./outbox"

const routeOf = (id: string, route: string) => `/api/chat/${encodeURIComponent(id)}/${route}`

interface Stored {
  readonly id: string
  readonly messages: Array<UIMessage>
}

export const Treasurer = () => {
  const [stored, setStored] = useState<Stored | Error>()
  useEffect(() => {
    const load = async () => {
      const id = location.hash.slice(1) || "club"
      const response = await fetch(routeOf(id, "messages"))
      if (!response.ok) throw new Error(await response.text())
      setStored({ id, messages: (await response.json()) as Array<UIMessage> })
    }
    const show = () => void load().catch(setStored)
    show()
    addEventListener("hashchange", show)
    return () => removeEventListener("hashchange", show)
  }, [])
  return (
    <div className="page">
      <h1>The club's treasurer</h1>
      {stored instanceof Error ? <p role="alert">{stored.message}</p> : stored && <Chat key={stored.id} {...stored} />}
    </div>
  )
}

/** A regeneration removes the last answer, but undoes none of its calls. So ask first if one of them has run. */
const confirmRegeneration = (lastMessage: UIMessage | undefined): boolean => {
  const results = (lastMessage?.parts ?? [])
    .filter(isToolUIPart)
    .filter(({ state, toolMetadata }) => state === "output-available" || toolMetadata?.["change"] !== undefined)
    .map((part) => `${getToolName(part)}: ${JSON.stringify(part.errorText ?? part.output ?? null).slice(0, 100)}`)
  const warning = "Regenerate removes these results from the chat. It does not undo what the calls have done."
  return results.length === 0 || confirm([warning, "", ...results].join("\n"))
}

const Chat = ({ id, messages: history }: Stored) => {
  const { transport, unsent } = useOutbox()
  const { addToolApprovalResponse, error, messages, regenerate, resumeStream, sendMessage, status } = useChat({
    id,
    messages: history,
    transport,
    resume: true,
    sendAutomaticallyWhen: lastAssistantMessageIsCompleteWithApprovalResponses
  })
  const [text, setText] = useState("")
  const scroller = useRef<HTMLDivElement>(null)
  // `status` becomes "ready" when any response ends, even if that of a later message still runs
  const [unanswered, setUnanswered] = useState(0)
  const isBusy = unanswered > 0 || status === "submitted" || status === "streaming"
  const activity = unsent.includes(messages.at(-1)?.id ?? "") ? "Sending…" : "Working…"
  // a request that does not reach the server fails with a TypeError
  const isOffline = error instanceof TypeError || error?.message === "The server is restarting."
  useEffect(() => {
    if (!isOffline) return
    const timer = setInterval(() => void resumeStream(), 1000)
    return () => clearInterval(timer)
  }, [isOffline, resumeStream])
  const skip = (call: string) =>
    void fetch(routeOf(id, "stop-call"), {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ call })
    })

  return (
    <>
      <div className="scroller" ref={scroller}>
        <main aria-live="polite">
          {messages.flatMap(({ id, parts, role }) =>
            parts.map((part, i) => {
              const key = `${id}/${i}`
              const isUnsent = unsent.includes(id)
              if (isToolUIPart(part))
                return (
                  <Call
                    key={key}
                    part={withLateResult(part, messages)}
                    isUnsent={isUnsent}
                    reply={addToolApprovalResponse}
                    skip={skip}
                  />
                )
              return part.type === "text" ? (
                <p key={key} className={role}>
                  {part.text}
                  {role === "user" && isUnsent && <small>not sent</small>}
                </p>
              ) : null
            })
          )}
        </main>
      </div>
      <p role="status">{isOffline ? "Reconnecting…" : (error?.message ?? (isBusy ? activity : ""))}</p>
      <form
        onSubmit={(event) => {
          event.preventDefault()
          if (text.trim() === "") return
          setUnanswered((count) => count + 1)
          void sendMessage({ text }).finally(() => setUnanswered((count) => count - 1))
          setText("")
          scroller.current?.scrollTo({ top: 0 }) // the end, because the scroller is reversed
        }}
      >
        <input
          aria-label="Message"
          placeholder="Pay the hall"
          value={text}
          onChange={({ target }) => setText(target.value)}
        />
        <button>Send</button>
        {isBusy ? (
          <button type="button" onClick={() => void fetch(routeOf(id, "stop"), { method: "POST" })}>
            Stop
          </button>
        ) : (
          <button
            type="button"
            disabled={messages.length === 0}
            onClick={() => confirmRegeneration(messages.at(-1)) && void regenerate()}
          >
            Regenerate
          </button>
        )}
      </form>
    </>
  )
}
