/**
 * Tells the responses of a model apart, for `checkWith`. The SDK does not say which response has made a call, but before
 * each request it asks every tool whether it is enabled.
 */
interface Offer {
  readonly agent: unknown
}

/** The latest request, by `RunContext`. */
const offers = new WeakMap<object, Offer>()

/** The offer and the response that the latest call found, by run. */
const found = new WeakMap<object, { readonly offer: Offer; readonly response: object }>()

/** Changes the `isEnabled` of this tool, so that it first calls `onRequest`. */
export const beforeEachRequest = <T extends object>(
  tool: T,
  onRequest: (context: object, agent: unknown) => void
): T => {
  const { isEnabled: given = true } = tool as { readonly isEnabled?: unknown }
  const isEnabled = async (context: object, agent: unknown): Promise<unknown> => {
    onRequest(context, agent)
    return typeof given === "function" ? await given(context, agent) : given
  }
  return Object.assign(tool, { isEnabled })
}

export const noteOffers = <T extends object>(tool: T): T =>
  beforeEachRequest(tool, (context, agent) => void offers.set(context, { agent }))

/** An agent as a tool shares the context of its caller, so the request of another agent begins no new response. */
export const identifyResponse = (run: object, context: object | undefined): object => {
  const [offer, before] = [context && offers.get(context), found.get(run)]
  if (offer === undefined) return run
  // two calls may follow the same request of that other agent
  if (before?.offer === offer) return before.response
  const response = before === undefined || before.offer.agent === offer.agent ? offer : before.response
  found.set(run, { offer, response })
  return response
}
