/**
 * Tells the host of a chat that its work costs money.
 */
import * as Context from "effect/Context"

/** Called when any agent below asks its provider, but not if the answer comes from the log. */
export const OnAsk: Context.Reference<() => void> = Context.Reference<() => void>("@toolscope/agent/OnAsk", {
  defaultValue: () => () => {}
})
