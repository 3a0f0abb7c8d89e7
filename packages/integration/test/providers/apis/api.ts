/**
 * Local servers for the providers' own APIs. Their rules are written from the providers' documents, and share no code with the agent.
 */
import type { AiSdkModel } from "@toolscope/agent"
import { type Answer, listen } from "../completions.ts"
import { brokenPicture, everything, isHalf } from "../providerRules.ts"

/** `events` are sent as they are, and `hangs` leaves the stream open after them. */
export type Reply = Answer | { readonly events: ReadonlyArray<object>; readonly hangs?: () => void }
export type Said = Exclude<Answer, { readonly status: number }>

export interface Api {
  readonly model: (baseURL: string) => AiSdkModel.Model
  readonly toolsIn: (request: any) => ReadonlyArray<string>
  readonly faultsOf: (request: any) => Iterable<string>
  /** The events of an answer, up to its end. */
  readonly eventsOf: (answer: Said) => ReadonlyArray<object>
  readonly endOf: (answer: Said) => ReadonlyArray<object>
  readonly errorOf: (status: number, message: string) => object
}

/** Every answer has read 11 tokens, 8 of them from the cache, and written 7. */
export const usage = { input: 11, cached: 8, output: 7 }
export const signature = "c2lnbmVk"

export function* inAnyRequest(request: unknown): Generator<string> {
  if (everything(request).some(isHalf)) yield "a text has half a character"
  if (JSON.stringify(request).includes(brokenPicture)) yield "an image cannot be decoded"
}

export const isObject = (u: unknown): boolean => typeof u === "object" && u !== null && !Array.isArray(u)

export const piecesOf = (text: string, size = 4): ReadonlyArray<string> =>
  text.match(new RegExp(`[^]{1,${size}}`, "gu")) ?? []

const sse = (events: ReadonlyArray<any>): string =>
  events.map((event) => `${event.type ? `event: ${event.type}\n` : ""}data: ${JSON.stringify(event)}\n\n`).join("")

export const serveApi = (api: Api, reply: (request: any, count: number) => Reply) =>
  listen((request, response, count) => {
    const answer = reply(request, count)
    if ("status" in answer) {
      response.writeHead(answer.status, { "content-type": "application/json", ...answer.headers })
      return void response.end(JSON.stringify(api.errorOf(answer.status, answer.message ?? "not now")))
    }
    response.writeHead(200, { "content-type": "text/event-stream" })
    response.write(sse("events" in answer ? answer.events : api.eventsOf(answer)))
    if ("events" in answer) {
      if (answer.hangs) response.on("close", answer.hangs)
      else response.end()
      return
    }
    if (answer.isBroken === true) return void setImmediate(() => response.destroy())
    const { error } = answer
    response.end(sse(error === undefined ? api.endOf(answer) : [api.errorOf(error.code, error.message)]))
  })
