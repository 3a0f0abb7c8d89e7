/**
 * The connection between a run and the request that the host has open for it.
 *
 * For hosts of 2026-07-28 a question ends the request, and its answer comes with another one. So a run can outlive its request, and is found again by the
 * state that the host returns.
 */
import {
  CLIENT_CAPABILITIES_META_KEY,
  type ElicitRequestFormParams,
  type ElicitResult,
  inputRequired,
  type InputRequiredResult,
  inputResponse,
  type ServerContext
} from "@modelcontextprotocol/server"
import { randomUUID } from "node:crypto"
import type { Elicit } from "../server/fetchItem.ts"
import type { Host } from "./asking.ts"
import type { Step } from "./progress.ts"

export interface Request extends Omit<ServerContext["mcpReq"], "log" | "elicitInput" | "requestSampling"> {
  /** The forms that the host supports, if it speaks a revision before 2026-07-28. */
  readonly elicitation: { readonly form?: unknown } | undefined
  /** The revision of the protocol that the host speaks. */
  readonly revision: string | undefined
  /** Aborted when the HTTP connection breaks, if the host can resume it only after it has received a message. */
  readonly broken: AbortSignal | undefined
}

/** The longest timer that Node allows: people may take their time. */
const noTimeout = 2 ** 31 - 1
/** A host of 2026-07-28 need not come back. After this time, we stop a run whose question nobody has answered. */
const maxThinking = 60 * 60_000
/** Milliseconds for which we wait for further questions, to ask them together. */
const together = 20
/** Characters of a key that a server has given to its question. */
const maxKey = 200

interface Asked {
  readonly params: ElicitRequestFormParams
  readonly resolve: (said: ElicitResult) => void
}

export class Link implements Host {
  /** Called when the host cancels its request. */
  onCancel: (reason: unknown) => void = () => {}
  private request: Request
  private readonly asked = new Map<string, Asked>()
  private readonly usedKeys = new Set<string>()
  private mayResume = false
  private onAsked = () => {}
  private readonly cancelled = () => {
    this.onCancel(this.request.signal.reason)
  }

  constructor(request: Request) {
    this.request = request
    this.attach(request)
  }

  /** Calls `onCancel` also if the connection breaks, and the answer can never reach the host. */
  cancelIfLost(): void {
    const { broken } = this.request
    const onBreak = () => {
      if (!this.mayResume) this.onCancel("its connection broke")
    }
    if (broken?.aborted === true) onBreak()
    else broken?.addEventListener("abort", onBreak, { once: true })
  }

  /** Tells `onCancel` of a cancel that came before it was set. */
  catchUp(): void {
    if (this.request.signal.aborted) this.cancelled()
  }

  /** The host has sent a request for this run. */
  attach(request: Request): void {
    this.detach()
    this.request = request
    request.signal.addEventListener("abort", this.cancelled)
    for (const [id, { resolve }] of this.asked) {
      const said = inputResponse(request.inputResponses, id)
      if (said.kind !== "elicit") continue
      this.asked.delete(id)
      const { kind: _, ...result } = said
      resolve(result as ElicitResult)
    }
  }

  /** The request has been answered. */
  detach(): void {
    this.request.signal.removeEventListener("abort", this.cancelled)
  }

  get wantsProgress(): boolean {
    return this.request._meta?.progressToken !== undefined
  }

  get hasMultiSelect(): boolean {
    const { envelope, revision = "" } = this.request
    return envelope !== undefined || revision >= "2025-11-25"
  }

  tell(step: Step): void {
    const progressToken = this.request._meta?.progressToken
    if (progressToken === undefined) return
    this.mayResume = true
    void this.request.notify({ method: "notifications/progress", params: { progressToken, ...step } }).catch(() => {})
  }

  /** Asks the user of the host. `undefined` if the host cannot ask. */
  elicit(): Elicit | undefined {
    const { elicitation, envelope } = this.request
    if (envelope === undefined) {
      if (elicitation?.form === undefined) return undefined
      return (params, signal) => {
        this.mayResume = true
        return this.request.send(
          { method: "elicitation/create", params: { ...params, mode: "form" } },
          { signal, timeout: noTimeout }
        )
      }
    }
    const { elicitation: declared } = ((envelope as Record<string, unknown>)[CLIENT_CAPABILITIES_META_KEY] ?? {}) as {
      readonly elicitation?: { readonly form?: unknown; readonly url?: unknown }
    }
    // an empty object means forms
    if (declared === undefined || (declared.form === undefined && declared.url !== undefined)) return undefined
    return (params, signal, key) =>
      new Promise((resolve) => {
        const id = this.unused(key)
        this.asked.set(id, { params, resolve })
        signal.addEventListener("abort", () => this.asked.delete(id))
        this.onAsked()
      })
  }

  /** Resolves when the user of a newer host has to be asked. */
  nextQuestions(): Promise<void> {
    return new Promise((resolve) => {
      const soon = () => setTimeout(resolve, together)
      this.onAsked = soon
      if (this.asked.size > 0) soon()
    })
  }

  /** The result that asks. */
  toResult(requestState: string): InputRequiredResult {
    const forms = [...this.asked].map(([id, { params }]) => [id, inputRequired.elicit(params)] as const)
    return inputRequired({ inputRequests: Object.fromEntries(forms), requestState })
  }

  /** Keeps the server's key if it is free. A run never uses a key twice, or a late answer could reach another question. */
  private unused(key: string | undefined): string {
    const isUsable = key !== undefined && key !== "" && key.length <= maxKey && !(key in Object.prototype)
    const wanted = isUsable ? key : `q${this.usedKeys.size}`
    let free = wanted
    for (let n = 2; this.usedKeys.has(free); n++) free = `${wanted}-${n}`
    this.usedKeys.add(free)
    return free
  }
}

interface Waiting<A> {
  readonly link: Link
  readonly result: Promise<A>
  readonly timer: NodeJS.Timeout
}

/** Runs whose request has ended with a question, by the state that the host returns. */
export class Parked<A> {
  private readonly runs = new Map<string, Waiting<A>>()

  /** Gives up all runs, because no request can return to them. */
  cancelAll(): void {
    for (const { link } of this.runs.values()) link.onCancel(undefined)
  }

  /** The run to which this request returns. `undefined` if there is none. */
  take(state: string, request: Request): Pick<Waiting<A>, "link" | "result"> | undefined {
    const run = this.runs.get(state)
    if (run === undefined) return undefined
    this.runs.delete(state)
    clearTimeout(run.timer)
    run.link.attach(request)
    return run
  }

  /** Waits for the result, or for the next question to the user of the host. */
  async answer(link: Link, result: Promise<A>): Promise<A | InputRequiredResult> {
    const first = await Promise.race([result.then((value) => ({ value })), link.nextQuestions()])
    link.detach()
    if (first !== undefined) return first.value
    const state = randomUUID()
    const timer = setTimeout(() => {
      this.runs.delete(state)
      link.onCancel("nobody answered its question")
    }, maxThinking).unref()
    this.runs.set(state, { link, result, timer })
    // nobody may be left to hear of a failure
    result.catch(() => {})
    return link.toResult(state)
  }
}
