/**
 * Keeps each message, approval and Stop until the server has it, also across a reload, and sends them in order.
 * Sending one twice is safe, because the routes do nothing twice for a repeated request.
 */
import { DefaultChatTransport, isToolUIPart, type UIMessage } from "ai"
import { pause, reach, routeOf } from "./server"

export interface Input {
  readonly url: string
  readonly body: { readonly message?: UIMessage; readonly call?: string }
  readonly isStop?: boolean
  readonly message?: UIMessage
  readonly approval?: { readonly id: string; readonly approved: boolean }
}

interface State {
  readonly unsent: ReadonlyArray<Input>
  /** The server has these, but the page's messages may not show them yet. */
  readonly accepted: ReadonlyArray<Input>
  /** The approvals that a Stop has taken back. The server may have them all the same, which only its history can tell. */
  readonly takenBack: ReadonlyArray<Input>
  readonly isOffline: boolean
  /** The last input, if the server has refused it. */
  readonly refused?: { readonly input: Input; readonly why: string } | undefined
}

/** A browser opens only six connections to a server over HTTP/1.1, and a Stop needs one of them. */
const maxOpenResponses = 2

const withApproval = (message: UIMessage, approval: NonNullable<Input["approval"]>): UIMessage => ({
  ...message,
  parts: message.parts.map((part) =>
    isToolUIPart(part) && part.state === "approval-requested" && part.approval.id === approval.id
      ? { ...part, state: "approval-responded", approval: { ...part.approval, ...approval } }
      : part
  )
})

/** Adds the inputs that these messages do not show yet. */
export const withInputs = (
  messages: ReadonlyArray<UIMessage>,
  inputs: ReadonlyArray<Input>
): ReadonlyArray<UIMessage> =>
  inputs.reduce((shown, { approval, message }) => {
    if (approval !== undefined) return shown.map((one) => withApproval(one, approval))
    return message === undefined || shown.some(({ id }) => id === message.id) ? shown : [...shown, message]
  }, messages)

export class Outbox {
  private static readonly ofChats = new Map<string, Outbox>()

  /** An outbox outlives its component. A second one for the same chat would send an approval that a Stop has taken back. */
  static of(chat: string): Outbox {
    if (!Outbox.ofChats.has(chat)) Outbox.ofChats.set(chat, new Outbox(chat))
    return Outbox.ofChats.get(chat)!
  }

  state: State
  private readonly chat: string
  private readonly listeners = new Set<() => void>()
  /** The messages for whose response `useChat` waits. */
  private readonly waiting = new Map<Input, PromiseWithResolvers<Response>>()
  private isSending = false
  private openResponses = 0

  private constructor(chat: string) {
    this.chat = chat
    const unsent = JSON.parse(sessionStorage.getItem(`outbox ${chat}`) ?? "[]") as Array<Input>
    this.state = { unsent, accepted: [], takenBack: [], isOffline: false }
    // closing the tab deletes its session storage
    addEventListener("beforeunload", (event) => {
      if (this.state.unsent.length > 0) event.preventDefault()
    })
    void this.sendAll()
  }

  readonly subscribe = (listener: () => void): (() => void) => {
    this.listeners.add(listener)
    return () => this.listeners.delete(listener)
  }

  /** The server reads only the last message. A regeneration never waits here, because the chat may change meanwhile. */
  readonly transport = new DefaultChatTransport({
    prepareSendMessagesRequest: ({ id, messages, trigger }) => ({ body: { id, message: messages.at(-1), trigger } }),
    fetch: (url, init) => {
      const body = JSON.parse(typeof init?.body === "string" ? init.body : "{}") as {
        message: UIMessage
        trigger?: string
      }
      if (body.trigger !== "submit-message") return reach(url, init)
      const [input, response] = [{ url: url as string, body, message: body.message }, Promise.withResolvers<Response>()]
      this.waiting.set(input, response)
      this.queue([...this.state.unsent, input])
      return response.promise
    }
  })

  /** A message would withdraw the approval, so the approval goes first. */
  answer(message: UIMessage, approval: NonNullable<Input["approval"]>): void {
    const body = { id: this.chat, message: withApproval(message, approval) }
    this.queue([{ url: "/api/chat", body, approval }, ...this.state.unsent])
  }

  /**
   * Stops the last answer among the `shown` messages, and those that are yet to come for the messages after it. The Stop
   * names them, because it may arrive much later. It also takes back the approvals that are not confirmed.
   */
  stop(shown: ReadonlyArray<UIMessage>): void {
    const { takenBack, unsent } = this.state
    const approvals = unsent.filter(({ approval }) => approval?.approved === true)
    const lastAnswer = shown.findLastIndex(({ role }) => role === "assistant")
    // after a reload without a server, only an unsent approval knows its answer
    const meant = [...shown.slice(Math.max(0, lastAnswer)), ...approvals.map(({ body }) => body.message!)]
    const query = meant.map(({ id }) => encodeURIComponent(id)).join("&message=")
    const stop = { url: routeOf(this.chat, `stop?message=${query}`), body: {}, isStop: true }
    this.update({ takenBack: [...takenBack, ...approvals] })
    this.queue([...unsent.filter((input) => !approvals.includes(input)), stop])
  }

  skip(call: string): void {
    this.queue([...this.state.unsent, { url: routeOf(this.chat, "stop-call"), body: { call } }])
  }

  /** Call this with each new history. The agent may not have read an approval yet. */
  forgetShownIn(history: ReadonlyArray<UIMessage>): void {
    const open = history.flatMap(({ parts }) =>
      parts.flatMap((part) => (isToolUIPart(part) && part.state === "approval-requested" ? part.approval.id : []))
    )
    const accepted = this.state.accepted.filter(({ approval }) => open.includes(approval?.id ?? ""))
    this.update({ accepted, takenBack: [] })
  }

  private update(change: Partial<State>): void {
    this.state = { ...this.state, ...change }
    sessionStorage.setItem(`outbox ${this.chat}`, JSON.stringify(this.state.unsent))
    for (const listener of this.listeners) listener()
  }

  private queue(unsent: ReadonlyArray<Input>): void {
    this.update({ unsent, refused: undefined })
    if (this.state.isOffline) this.releaseWaiting()
    void this.sendAll()
  }

  /** `useChat` would put the answers of late responses in the wrong places. The next history has them in order. */
  private releaseWaiting(): void {
    for (const { reject } of this.waiting.values()) reject(new TypeError("the message is not sent yet"))
    this.waiting.clear()
  }

  private async sendAll(): Promise<void> {
    if (this.isSending) return
    this.isSending = true
    for (let input: Input | undefined; (input = this.state.unsent.at(0)) !== undefined;)
      await this.send(input).catch(() => {
        this.update({ isOffline: true })
        this.releaseWaiting()
        return pause(1000)
      })
    this.isSending = false
  }

  private async send(input: Input): Promise<void> {
    const headers = { "content-type": "application/json" }
    const response = await reach(input.url, { method: "POST", headers, body: JSON.stringify(input.body) })
    const why = response.ok ? undefined : await response.text()
    const waiting = this.waiting.get(input)
    this.waiting.delete(input)
    const { accepted, unsent } = this.state
    const result = why === undefined ? { accepted: [...accepted, input] } : { refused: { input, why } }
    this.update({ ...result, unsent: unsent.filter((other) => other !== input), isOffline: false })
    if (why !== undefined) waiting?.reject(new Error(why))
    else if (waiting !== undefined) waiting.resolve(this.followIfRoom(response))
    else await response.body?.cancel()
  }

  /** The response to a message stays open while that message waits. If too many do, the next history brings its answer. */
  private followIfRoom({ body }: Response): Response {
    if (this.openResponses === maxOpenResponses) {
      void body!.cancel()
      return new Response("")
    }
    const { readable, writable } = new TransformStream()
    const onEnd = () => this.openResponses--
    this.openResponses++
    body!.pipeTo(writable).then(onEnd, onEnd)
    return new Response(readable)
  }
}
