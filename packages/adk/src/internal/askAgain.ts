/**
 * The option `askAgain`: while confirmations are open, a decision ends with their requests, and not with an answer of the model.
 *
 * - **The session is the only state**, so any process can take the next decision.
 * - **Two steps.** ADK would run the requests as tools if they came as the model's answer. So an empty answer carries them to the runner, where they
 *   become its content.
 */
import {
  createEvent,
  type Event,
  getFunctionCalls,
  getFunctionResponses,
  type InvocationContext,
  type LlmResponse
} from "@google/adk"

type Calls = ReturnType<typeof getFunctionCalls>

const confirmation = "adk_request_confirmation"

/** The arguments of a request for a confirmation. */
interface Asked {
  readonly originalFunctionCall: { readonly id: string }
  readonly toolConfirmation: unknown
}

const decisionsIn = (event: Event): ReadonlyArray<string | undefined> =>
  getFunctionResponses(event).flatMap(({ id, name }) => (name === confirmation ? [id] : []))

const isOtherMessage = (event: Event): boolean => event.author === "user" && decisionsIn(event).length === 0

/** Any other message of the user leaves the earlier confirmations behind, as in ADK. */
const findOpen = ({ agent, session: { events } }: InvocationContext): Calls => {
  const recent = events.slice(events.findLastIndex(isOtherMessage) + 1)
  const decided = new Set(recent.flatMap(decisionsIn))
  if (decided.size === 0) return []
  const calls = recent.filter(({ author }) => author === agent?.name).flatMap(getFunctionCalls)
  const open = calls.filter(({ id, name }) => name === confirmation && !decided.has(id))
  return [...new Map(open.map((call) => [call.id, call])).values()]
}

/** Returns the answer that stands in for the model's, if confirmations of this agent are open. Its run then ends, as after ADK's own request. */
export const holdModel = (invocation: InvocationContext): LlmResponse | undefined => {
  const open = findOpen(invocation)
  if (open.length === 0) return undefined
  invocation.endInvocation = true
  return { content: { role: "model", parts: [{ text: "" }] }, customMetadata: { toolscopeAsksAgain: open } }
}

/** Turns the answer of `holdModel` into the event with which ADK asks. Returns nothing for any other event. */
export const toRequests = (event: Event): Event | undefined => {
  const open = event.customMetadata?.["toolscopeAsksAgain"] as Calls | undefined
  if (open === undefined) return undefined
  const asked = open.map(({ args }) => args as unknown as Asked)
  const byCall = asked.map(({ originalFunctionCall, toolConfirmation }) => [originalFunctionCall.id, toolConfirmation])
  return createEvent({
    ...event,
    content: { role: "user", parts: open.map((functionCall) => ({ functionCall })) },
    longRunningToolIds: open.map(({ id }) => id),
    actions: { ...event.actions, requestedToolConfirmations: Object.fromEntries(byCall), skipSummarization: true },
    customMetadata: undefined
  } as never)
}
