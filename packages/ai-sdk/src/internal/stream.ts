/**
 * The result of a streaming tool: each value as it comes, then the final one.
 */
import type { Arrival } from "./arrival.ts"

export async function* streamValues(
  startCall: (onPreliminary: (value: unknown) => void) => Arrival
): AsyncGenerator<unknown, void> {
  const bufferedValues: Array<unknown> = []
  let wake = () => {}
  const { result } = startCall((value) => {
    bufferedValues.push(value)
    wake()
  })
  const state = { hasSettled: false }
  void result.then(() => {
    state.hasSettled = true
    wake()
  })
  let lastYielded: { readonly value: unknown } | undefined
  for (;;) {
    while (bufferedValues.length > 0) {
      lastYielded = { value: bufferedValues.shift() }
      yield lastYielded.value
    }
    if (state.hasSettled) break
    await new Promise<void>((resolve) => {
      wake = resolve
    })
  }
  const finalResult = await result
  if (finalResult._tag === "Error") throw finalResult.error
  if (lastYielded === undefined || lastYielded.value !== finalResult.value) yield finalResult.value
}
