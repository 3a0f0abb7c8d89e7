/**
 * Turns inputs and results into JSON. Neither function throws, because that would fail a whole turn.
 */

/**
 * The parameters as JSON, for journals, budgets and undos. The tool itself gets the original input.
 *
 * @since 0.2.0
 */
export const jsonOf = (input: unknown): unknown => {
  try {
    return JSON.parse(JSON.stringify(input ?? {}, replacer))
  } catch {
    return {}
  }
}

const replacer = (_: string, u: unknown): unknown =>
  typeof u === "bigint" ? String(u) : u instanceof Set || u instanceof Map ? [...u] : u

/**
 * Whether `JSON.stringify` accepts the value.
 *
 * @since 0.2.0
 */
export const hasJson = (value: unknown): boolean => {
  try {
    JSON.stringify(value)
    return true
  } catch {
    return false
  }
}

/**
 * A result as the model reads it. As in a report, a bigint becomes its digits, and a part that contains itself `"[circular]"`.
 *
 * @since 0.2.0
 */
export const resultJson = (value: unknown): unknown => {
  const above: Array<unknown> = []
  function replace(this: unknown, _: string, u: unknown): unknown {
    if (typeof u === "bigint") return String(u)
    if (typeof u !== "object" || u === null) return u
    above.length = above.lastIndexOf(this) + 1
    if (above.includes(u)) return "[circular]"
    above.push(u)
    return u
  }
  try {
    // a value without JSON, such as a function, becomes `null` in an array
    return (JSON.parse(JSON.stringify([value], replace)) as ReadonlyArray<unknown>)[0]
  } catch (error) {
    return notShown(error)
  }
}

/**
 * The text for the model in place of a value that cannot be written.
 *
 * @since 0.2.0
 */
export const notShown = (error: unknown): string =>
  `The call succeeded, so do not repeat it. Its value cannot be shown: ${error instanceof Error ? error.message : "it is not JSON"}`
