/** The requests of the page. One that does not reach the server fails with a `TypeError`, even behind a proxy. */
import type { UIMessage } from "ai"

const unreachableStatuses = [502, 503, 504]

export const routeOf = (chat: string, route: string): string => `/api/chat/${encodeURIComponent(chat)}/${route}`

export const reach: typeof fetch = async (url, init) => {
  const response = await fetch(url, init)
  if (unreachableStatuses.includes(response.status)) throw new TypeError(`network: status ${response.status}`)
  return response
}

export const isUnreachable = (error: unknown): boolean =>
  error instanceof TypeError || (error instanceof Error && error.message === "The server is restarting.")

export const loadHistory = async (chat: string): Promise<Array<UIMessage>> => {
  const response = await reach(routeOf(chat, "messages"))
  if (!response.ok) throw new Error((await response.text()) || `The chat cannot be loaded: status ${response.status}`)
  return (await response.json()) as Array<UIMessage>
}

export const pause = (millis: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, millis))
