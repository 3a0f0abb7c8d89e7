/**
 * A chat page that uses nothing but `useChat`. The part of the address after `#` names the chat.
 */
"use client"
import { useChat } from "@ai-sdk/react"
import { isToolUIPart, lastAssistantMessageIsCompleteWithApprovalResponses, type UIMessage } from "ai"
import { useEffect, useState } from "react"
import { Call, withLateResult } from "./Call"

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
    <>
      <h1>The club's treasurer</h1>
      {stored instanceof Error ? <p role="alert">{stored.message}</p> : stored && <Chat key={stored.id} {...stored} />}
    </>
  )
}

const Chat = ({ id, messages: history }: Stored) => {
  const { addToolApprovalResponse, error, messages, regenerate, resumeStream, sendMessage, status } = useChat({
    id,
    messages: history,
    resume: true,
    sendAutomaticallyWhen: lastAssistantMessageIsCompleteWithApprovalResponses
  })
  const [text, setText] = useState("")
  // `status` becomes "ready" when any response ends, even if that of a later message still runs
  const [unanswered, setUnanswered] = useState(0)
  const isBusy = unanswered > 0 || status === "submitted" || status === "streaming"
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
      <main aria-live="polite">
        {messages.flatMap(({ id, parts, role }) =>
          parts.map((part, i) => {
            const key = `${id}/${i}`
            if (isToolUIPart(part))
              return (
                <Call key={key} part={withLateResult(part, messages)} reply={addToolApprovalResponse} skip={skip} />
              )
            return part.type === "text" ? (
              <p key={key} className={role}>
                {part.text}
              </p>
            ) : null
          })
        )}
      </main>
      <p role="status">{isOffline ? "Reconnecting…" : (error?.message ?? (isBusy ? "Working…" : ""))}</p>
      <form
        onSubmit={(event) => {
          event.preventDefault()
          if (text.trim() === "") return
          setUnanswered((count) => count + 1)
          void sendMessage({ text }).finally(() => setUnanswered((count) => count - 1))
          setText("")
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
          <button type="button" disabled={messages.length === 0} onClick={() => void regenerate()}>
            Regenerate
          </button>
        )}
      </form>
    </>
  )
}
