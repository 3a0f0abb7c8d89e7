/**
 * The result of a streaming tool: each value as it comes, then the final one.
 */

export async function* streamValues(
  startCall: (onPreliminary: (value: unknown) => void) => Promise<unknown>
): AsyncGenerator<unknown, void> {
  const bufferedValues: Array<unknown> = []
  let wake = () => {}
  const result = startCall((value) => {
    bufferedValues.push(value)
    wake()
  })
  const state = { hasSettled: false }
  const onSettled = (): void => {
    state.hasSettled = true
    wake()
  }
  result.then(onSettled, onSettled)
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
  const finalValue = await result
  if (lastYielded === undefined || lastYielded.value !== finalValue) yield finalValue
}
