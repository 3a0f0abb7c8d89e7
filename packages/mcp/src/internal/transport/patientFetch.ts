/**
 * Node's `fetch` gives up after five minutes of silence, but only a call's own timeout should end it. We lift that limit
 * for each request, and keep the dispatcher of the process, which may lead through a proxy.
 */
interface Dispatcher {
  readonly dispatch: (options: object, handler: unknown) => boolean
}

/** All copies of undici share their dispatcher under this key. Version 8 has changed its interface. */
const sharedKey = Symbol.for(
  `undici.globalDispatcher.${Number.parseInt(process.versions["undici"] ?? "") >= 8 ? 2 : 1}`
)

export const patientFetch = (url: string | URL, init: RequestInit): Promise<Response> => {
  const shared = Reflect.get(globalThis, sharedKey) as Dispatcher | undefined
  if (shared === undefined) return fetch(url, init)
  const dispatcher: Dispatcher = {
    dispatch: (options, handler) => shared.dispatch({ ...options, headersTimeout: 0, bodyTimeout: 0 }, handler)
  }
  // eslint-disable-next-line @typescript-eslint/no-unsafe-class-instance-assignment -- fetch calls only `dispatch`
  return fetch(url, { ...init, dispatcher } as RequestInit)
}
