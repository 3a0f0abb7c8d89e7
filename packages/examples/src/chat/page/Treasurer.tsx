/**
 * A chat page on `useChat`. The part of the address after `#` names the chat.
 */
"use client"
import { useChat } from "@ai-sdk/react"
import { getToolName, isToolUIPart, type UIMessage } from "ai"
import { useEffect, useRef, useState, useSyncExternalStore } from "react"
import { Call, withLateResult } from "./Call"
import { useCatchUp } from "./catchUp"
import { Outbox, withInputs } from "./outbox"
import { isUnreachable, loadHistory } from "./server"

interface Stored {
  readonly id: string
  readonly messages: Array<UIMessage>
}

export const Treasurer = () => {
  const [stored, setStored] = useState<Stored | Error>()
  useEffect(() => {
    const load = async () => {
      const id = location.hash.slice(1) || "club"
      // without a server, show what is unsent. The history follows later
      const messages = await loadHistory(id).catch((error: Error) =>
        isUnreachable(error) ? [] : Promise.reject(error)
      )
      setStored({ id, messages })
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
  const outbox = Outbox.of(id)
  const {
    accepted,
    isOffline: cannotSend,
    refused,
    takenBack,
    unsent
  } = useSyncExternalStore(outbox.subscribe, () => outbox.state)
  const chat = useChat({ id, messages: history, transport: outbox.transport })
  const unconfirmed = [...takenBack, ...unsent]
  const messages = withInputs(chat.messages, [...accepted, ...unconfirmed])
  const [text, setText] = useState("")
  const [notice, setNotice] = useState<string>()
  const scroller = useRef<HTMLDivElement>(null)
  // `status` becomes "ready" when any response ends, even if that of a later message still runs
  const [openRequests, setOpenRequests] = useState(0)
  const request = (send: () => Promise<void>) => {
    setNotice(undefined)
    setOpenRequests((count) => count + 1)
    void send().finally(() => setOpenRequests((count) => count - 1))
  }
  const error = useCatchUp(chat, outbox, openRequests > 0) ?? chat.error
  const isOffline = cannotSend || isUnreachable(error)
  const isStreaming = chat.status === "submitted" || chat.status === "streaming"
  const isBusy =
    isOffline || isStreaming || openRequests + unsent.length > 0 || accepted.some(({ approval }) => approval)
  const activity = unsent.length > 0 ? "Sending…" : "Working…"
  const isStopUnsent = unsent.some(({ isStop }) => isStop)
  // the next history lacks a message that the server has refused, so hand its text back
  useEffect(() => {
    const part = refused?.input.message?.parts[0]
    if (part?.type === "text") setText((typed) => `${part.text} ${typed}`.trim())
  }, [refused])
  // another tab may have gone on, even while the warning is open, so decide by the server's history
  const regenerate = async () => {
    const stored = await loadHistory(id)
    chat.setMessages(stored)
    const isCurrent = stored.at(-1)?.id === messages.at(-1)?.id
    if (isCurrent && !confirmRegeneration(stored.at(-1))) return
    if (isCurrent && JSON.stringify(await loadHistory(id)) === JSON.stringify(stored)) await chat.regenerate()
    else setNotice("The chat has gone on, so nothing was regenerated.")
  }

  return (
    <>
      <div className="scroller" ref={scroller}>
        <main aria-live="polite">
          {messages.flatMap((message) =>
            message.parts.map((part, i) => {
              const key = `${message.id}/${i}`
              if (isToolUIPart(part))
                return (
                  <Call
                    key={key}
                    part={withLateResult(part, messages)}
                    isUnconfirmed={unconfirmed.some(
                      ({ approval }) => approval !== undefined && approval.id === part.approval?.id
                    )}
                    isStopUnsent={isStopUnsent}
                    reply={(approval) => outbox.answer(message, approval)}
                    skip={(call) => outbox.skip(call)}
                  />
                )
              return part.type === "text" ? (
                <p key={key} className={message.role}>
                  {part.text}
                  {unsent.some((input) => input.message?.id === message.id) && <small>not sent</small>}
                </p>
              ) : null
            })
          )}
        </main>
      </div>
      <p role="status">
        {isOffline
          ? `Reconnecting…${isStopUnsent ? " Your Stop is not sent yet." : ""}`
          : (notice ?? refused?.why ?? error?.message ?? (isBusy ? activity : ""))}
      </p>
      <form
        onSubmit={(event) => {
          event.preventDefault()
          if (text.trim() === "") return
          request(() => chat.sendMessage({ text }))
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
        {/* one button takes the other's place, so a double click must not count twice. The keys keep the focus from passing on */}
        {isBusy ? (
          <button key="stop" type="button" onClick={({ detail }) => detail < 2 && outbox.stop(messages)}>
            Stop
          </button>
        ) : (
          <button
            key="regenerate"
            type="button"
            disabled={messages.length === 0}
            onClick={({ detail }) =>
              detail < 2 && request(() => regenerate().catch(() => setNotice("The chat cannot be reached.")))
            }
          >
            Regenerate
          </button>
        )}
      </form>
    </>
  )
}
