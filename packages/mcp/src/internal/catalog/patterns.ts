/**
 * JSON Schema prescribes JavaScript's patterns, but Python's servers publish their own.
 *
 * - **Only what neither dialect accepts is refused.** Each dialect judges the whole value, because below `not` or `oneOf` a further match refuses it.
 * - **A pattern that we cannot read is left to the server.**
 */
import * as Result from "effect/Result"
import { readAsPython } from "./pythonPattern.ts"

/** Ajv passes nothing to a pattern but the text. Checks are synchronous, so one variable serves them all. */
let current = { isPython: false, hasMetUnreadable: false }

const readAsJavaScript = (pattern: string): RegExp | undefined =>
  ["u", ""].map((flags) => Result.getOrUndefined(Result.try(() => new RegExp(pattern, flags)))).find(Boolean)

interface Pattern {
  readonly test: (text: string) => boolean
  /** Ajv tells patterns apart by this text. */
  readonly toString: () => string
}

const readPattern = (pattern: string): Pattern => {
  const ofPython = readAsPython(pattern)
  const ofJavaScript = readAsJavaScript(pattern) ?? ofPython
  const test = (text: string): boolean => {
    const read = current.isPython ? ofPython : ofJavaScript
    current.hasMetUnreadable ||= read === undefined
    return read?.test(text) ?? true
  }
  return { test, toString: () => pattern }
}

/** For Ajv's option `code.regExp`. */
export const regExp: typeof readPattern & { code: string } = Object.assign(readPattern, { code: "readPattern" })

/** Below these keywords, a match that we only assume could refuse a valid value. */
const mayRefuseMatch = /"(?:oneOf|not|if|patternProperties|maxContains)":/

/** `check` validates a value against the schema with this JSON text. A text as its result says why it could not. */
export const inEitherDialect = (schema: string, check: () => boolean | string): boolean | string => {
  current = { isPython: false, hasMetUnreadable: false }
  const asJavaScript = check()
  if (asJavaScript !== false || !schema.includes('"pattern')) return asJavaScript
  current = { isPython: true, hasMetUnreadable: false }
  const asPython = check()
  return asPython === false ? current.hasMetUnreadable && mayRefuseMatch.test(schema) : asPython
}
