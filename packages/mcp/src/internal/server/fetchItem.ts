/**
 * Gets a prompt or reads a resource. The server may ask questions first. No call owns them, so they go straight to the user of the host.
 */
import type { ElicitRequestFormParams, ElicitResult } from "@modelcontextprotocol/client"
import { GetPromptResultSchema, ReadResourceResultSchema } from "@modelcontextprotocol/core"
import { issueOf, type Item } from "../catalog/lists.ts"
import type { Resolved } from "../config/variables.ts"
import { Lost } from "../transport/connection.ts"
import { answerQuestions, shownForm } from "./elicitation.ts"
import type { Ask, Live } from "./serverClient.ts"

/** Asks through the host. Rejects if the host does not answer. `key`: the server's name for its question. */
export type Elicit = (params: ElicitRequestFormParams, signal: AbortSignal, key?: string) => Promise<ElicitResult>

/** Milliseconds for which we wait for a server, unless it waits for a person. */
const patience = 60_000

const schemas = { "prompts/get": GetPromptResultSchema, "resources/read": ReadResourceResultSchema }

export const fetchItem = async (
  live: Live,
  resolved: Resolved,
  { method, params }: { readonly method: "prompts/get" | "resources/read"; readonly params: Item },
  signal: AbortSignal,
  elicit: Elicit | undefined
): Promise<object> => {
  const ended = new AbortController()
  const stop = AbortSignal.any([signal, ended.signal])
  let openQuestions = 0
  const timer = setTimeout(() => {
    if (openQuestions === 0) ended.abort(new Error(`the server did not answer within ${patience / 1_000} seconds`))
  }, patience).unref()

  const ask: Ask = (form, withdrawn, key) => {
    const closed = withdrawn === undefined ? stop : AbortSignal.any([stop, withdrawn])
    if (elicit === undefined || closed.aborted) return Promise.resolve({ action: "cancel" })
    openQuestions++
    return new Promise<ElicitResult>((resolve) => {
      const cancel = () => {
        resolve({ action: "cancel" })
      }
      closed.addEventListener("abort", cancel, { once: true })
      elicit(shownForm(resolved, form), closed, key && resolved.secrets.redactAnswer(key)).then(resolve, cancel)
    }).finally(() => {
      openQuestions--
      if (!stop.aborted) timer.refresh()
    })
  }

  const send = async (more: object): Promise<unknown> => {
    stop.throwIfAborted()
    const { answer, id } = live.request(method, { ...params, ...more }, elicit === undefined ? {} : { ask })
    const cancel = () => {
      live.cancel(id, "nobody waits for the answer").catch(() => {})
      live.forget(id)
    }
    stop.addEventListener("abort", cancel, { once: true })
    try {
      return await answer
    } catch (error) {
      stop.throwIfAborted()
      throw error instanceof Error && error.message === "" ? new Lost("the connection to the server was closed") : error
    } finally {
      stop.removeEventListener("abort", cancel)
    }
  }

  try {
    const { resultType: _, ...result } = ((await answerQuestions(await send({}), ask, send, live.listRoots)) ??
      {}) as Item
    const read = schemas[method].safeParse(result)
    if (!read.success) throw new Lost(`the server's answer to ${method} is invalid: ${issueOf(read.error)}`)
    return resolved.secrets.redactResult(read.data)
  } finally {
    clearTimeout(timer)
    ended.abort()
  }
}
