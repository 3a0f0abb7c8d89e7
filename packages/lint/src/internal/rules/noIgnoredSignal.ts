import { canStop, writeOf } from "../calls.ts"
import { handlersOf } from "../handlers.ts"
import type { Problem, Rule } from "../rule.ts"
import {
  apiOf,
  type Call,
  type Func,
  functionOf,
  isFunction,
  namesIn,
  type Node,
  propertyOf,
  type Source
} from "../source.ts"

/** Does the called function accept an AbortSignal? */
const acceptsSignal = (source: Source, call: Call): boolean => {
  const { from = "", name } = apiOf(source, call.callee)
  if (/^(fetch|globalThis\.fetch|(axios|ky|got)(\.\w+)?)$/.test(name)) return true
  if (/timers\/promises$/.test(from) && /setTimeout$|default$/.test(name)) return true
  return from === "ai" && /^(generate|stream)(Text|Object)$|^embed(Many)?$/.test(name)
}

/** Requests that only read, and receive no signal. To interrupt a write would leave its outcome open. */
const deafCallsIn = (source: Source, func: Func): ReadonlyArray<Call> =>
  source
    .within(func.body)
    .filter((node) => node.type === "CallExpression")
    .filter((node) => acceptsSignal(source, node))
    .filter((call) => !canStop(source, call) && writeOf(source, call) === undefined)

/** A parameter called `signal` that the body never mentions. */
const unusedSignal = (source: Source, func: Func): Node | undefined => {
  const parameter = func.params.find((each) => namesIn(each).some((name) => /^(abortS|s)ignal$/.test(name)))
  if (parameter === undefined) return undefined
  const name = namesIn(parameter).find((each) => /^(abortS|s)ignal$/.test(each))
  const body = source.within(func.body)
  const isUsed = body.some((each) => each.type === "Identifier" && each.name === name)
  // a function that waits for nothing has nothing to stop
  const waits = body.some((each) => each.type === "AwaitExpression" || (each.type === "CallExpression" && func.async))
  return isUsed || !waits ? undefined : parameter
}

/** The function that `Effect.promise` or `Effect.tryPromise` calls with a signal. */
const bodyOfPromise = (source: Source, node: Node): Func | undefined => {
  if (node.type !== "CallExpression") return undefined
  if (!/^Effect\.(promise|tryPromise)$/.test(apiOf(source, node.callee).name)) return undefined
  const [first] = node.arguments
  const func = first?.type === "ObjectExpression" ? propertyOf(first, "try") : first
  return isFunction(func) ? func : undefined
}

/** `() => fetch(url)` becomes `(signal) => fetch(url, { signal })`. */
const passSignal = (source: Source, func: Func, call: Call): Pick<Problem, "suggestion"> => {
  const [url] = call.arguments
  const start = source.text.slice(func.range[0], func.body.range[0])
  const open = start.indexOf("()")
  if (url === undefined || call.arguments.length !== 1 || apiOf(source, call.callee).name !== "fetch") return {}
  if (func.type !== "ArrowFunctionExpression" || open === -1 || functionOf(source, call) !== func) return {}
  const parameter = func.range[0] + open + 1
  return {
    suggestion: {
      title: "Pass the signal to fetch",
      edits: [
        { range: [parameter, parameter], text: "signal" },
        { range: [url.range[1], url.range[1]], text: ", { signal }" }
      ]
    }
  }
}

export const noIgnoredSignal: Rule = {
  name: "no-ignored-signal",
  severity: "warning",
  about: "A function that receives an AbortSignal has to pass it on.",
  find: (source) => {
    const unused = source.nodes.flatMap((node) => {
      const parameter = isFunction(node) ? unusedSignal(source, node) : undefined
      const message =
        "This function receives an AbortSignal and ignores it, so it continues when its caller gives up. Pass the signal to the calls that it makes."
      return parameter === undefined ? [] : [{ node: parameter, message, func: node }]
    })
    const promises = source.nodes.flatMap((node) => {
      const func = bodyOfPromise(source, node)
      if (func === undefined || func.params.length > 0) return []
      return deafCallsIn(source, func).map((call) => ({
        node: call,
        message:
          "Effect passes an AbortSignal to this function, but the request does not receive it, so it continues after an interruption. Write `(signal) => …` and pass it on.",
        ...passSignal(source, func, call)
      }))
    })
    const handlers = handlersOf(source).flatMap(({ func, library, signal }) => {
      if (signal === undefined || unused.some((each) => each.func === func)) return []
      return deafCallsIn(source, func)
        .filter((call) => !promises.some(({ node }) => node === call))
        .map((call) => ({
          node: call,
          message: `This request continues when the tool call is cancelled. ${library} passes ${signal}: pass it on.`
        }))
    })
    return [...unused, ...promises, ...handlers]
  }
}
