/**
 * Reads the `details` that the SDK passes to a tool.
 */

/** Keeps the SDK's own properties, some of which are not enumerable. */
export const withSignal = (details: object | undefined, signal: AbortSignal): object =>
  Object.create(Object.getPrototypeOf(details ?? {}), {
    ...Object.getOwnPropertyDescriptors(details ?? {}),
    signal: { value: signal, enumerable: true, configurable: true, writable: true }
  })

/** An object that only the calls of one run share. Their context is not enough: an agent as a tool runs with that of its caller. */
export const runOf = (details: any): object | undefined => details?.[Symbol.for("openai.agents.core.toolUsageRecorder")]

/**
 * Only a call that has waited for a person can come again, when its stored state is resumed twice. An agent as a tool is different: it continues under the
 * same id after each of its approvals, and its own calls run once.
 */
export const isApproved = (context: any, name: string, details: any): boolean => {
  if (details?.toolCall === undefined || details.resumeState !== undefined) return false
  const { callId, namespace } = details.toolCall
  const keys =
    namespace === undefined
      ? [name]
      : [name, JSON.stringify(namespace === name ? ["deferred_top_level", name] : ["namespaced", namespace, name])]
  return keys.some((toolName) => context?.isToolApproved?.({ toolName, callId }) === true)
}

/** Some providers number their calls anew in each response. Such an id would give one call the result of another, so it identifies nothing. */
export const onceOf = (
  conversation: string | undefined,
  { callId, id = "" }: { callId: string; id?: string }
): string | undefined => (/[\w-]{20}/.test(`${id} ${callId}`) ? [conversation ?? "", id, callId].join("/") : undefined)
