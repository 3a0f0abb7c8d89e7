/**
 * Reads the `details` that the SDK passes to a tool.
 */

/** Keeps the SDK's own properties, some of which are not enumerable. */
export const withSignal = (details: object | undefined, signal: AbortSignal): object =>
  Object.create(Object.getPrototypeOf(details ?? {}), {
    ...Object.getOwnPropertyDescriptors(details ?? {}),
    signal: { value: signal, enumerable: true, configurable: true, writable: true }
  })

/** Some providers number their calls anew in each response. Such an id would give one call the result of another, so it identifies nothing. */
export const onceOf = (
  conversation: string | undefined,
  { callId, id = "" }: { callId: string; id?: string }
): string | undefined => (/[\w-]{20}/.test(`${id} ${callId}`) ? [conversation ?? "", id, callId].join("/") : undefined)
