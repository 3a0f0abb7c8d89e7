/**
 * A method of a log may have quicker forms as its properties, such as `read.without`. A wrapper of that method may change the session or the ticks,
 * so its shortcuts must not pass it by. A plain wrapper has none. But a `Proxy` or a copy shows those of the original, so the original marks itself.
 */
const OriginalKey: unique symbol = Symbol.for("@toolscope/core/Log/original")

export const withShortcuts = <Method extends object, Shortcuts extends object>(
  method: Method,
  shortcuts: Shortcuts
): Method & Shortcuts => Object.assign(method, shortcuts, { [OriginalKey]: method })

/** The shortcuts that are the method's own. A user's log has no mark, and is believed. */
export const shortcutsOf = <Method extends object>(method: Method): Partial<Method> => {
  const original = (method as { readonly [OriginalKey]?: Method })[OriginalKey]
  return original === undefined || original === method ? method : {}
}
