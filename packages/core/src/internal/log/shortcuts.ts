/**
 * A method of a log may have quicker forms, its *shortcuts*, as its properties, such as `read.without`. An
 * application's wrapper around that method may change the session or the ticks, so no shortcut may bypass the wrapper.
 * A plain wrapper has no shortcuts. But a `Proxy` or a copy exposes those of the original, so the original stores a
 * reference to itself, by which we tell the two apart.
 */
const OriginalKey: unique symbol = Symbol.for("@toolscope/core/Log/original")

export const withShortcuts = <Method extends object, Shortcuts extends object>(
  method: Method,
  shortcuts: Shortcuts
): Method & Shortcuts => Object.assign(method, shortcuts, { [OriginalKey]: method })

/**
 * Returns the shortcuts of a method, or none if it is a proxy or a copy of one of ours. The method of an application's
 * own log has no reference to an original, so we trust its shortcuts.
 */
export const shortcutsOf = <Method extends object>(method: Method): Partial<Method> => {
  const original = (method as { readonly [OriginalKey]?: Method })[OriginalKey]
  return original === undefined || original === method ? method : {}
}
