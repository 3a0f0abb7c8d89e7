import { hasKey, makesKey, writesIn } from "../calls.ts"
import type { Problem, Rule } from "../rule.ts"
import { apiOf, functionOf, isEffectFn, isFunction, type Node, type Source, unwrap, valueOf } from "../source.ts"

const retries =
  /^(retry|pRetry|p-retry|asyncRetry|withRetry|withRetries|retryAsync|backOff|backoff|retryWithBackoff|promiseRetry)$/

/** The code that a call or a loop repeats when it fails. */
const repeatedBy = (source: Source, node: Node): ReadonlyArray<Node> => {
  if (isLoop(node)) return repeatedByLoop(source, node)
  if (node.type !== "CallExpression") return []
  const { from, name } = apiOf(source, node.callee)
  const first = node.arguments.slice(0, 1)
  if (name === "Effect.retry") return node.arguments.length > 1 ? first : []
  const retry = node.arguments.findLastIndex((each) => isRetry(source, each))
  const callee = unwrap(node.callee)
  const start = name.endsWith(".pipe") && callee.type === "MemberExpression" ? [callee.object] : []
  if (start.length > 0 || name === "pipe" || isEffectFn(source, node))
    return retry === -1 ? [] : [...start, ...node.arguments.slice(0, retry)]
  const last = name.split(".").at(-1)!
  return retries.test(last) || /^(p-retry|async-retry|exponential-backoff)$/.test(from ?? "") ? first : []
}

type Loop = Extract<Node, { readonly type: `${"For" | "ForOf" | "While" | "DoWhile"}Statement` }>

const isLoop = (node: Node): node is Loop => /^(For|ForOf|While|DoWhile)Statement$/.test(node.type)

const isCounting = (list: Node): boolean =>
  list.type === "ArrayExpression" &&
  // an empty list may be filled with anything later
  list.elements.length > 0 &&
  list.elements.every((each) => each?.type === "Literal" && typeof each.value === "number")

const isRetry = (source: Source, node: Node): boolean =>
  node.type === "CallExpression" && apiOf(source, node.callee).name === "Effect.retry"

/** `for (let attempt = 0; …) try { … } catch { }` repeats the `try` block. */
const repeatedByLoop = (source: Source, loop: Loop): ReadonlyArray<Node> => {
  const head = source.text.slice(loop.range[0], loop.type === "DoWhileStatement" ? loop.range[1] : loop.body.range[0])
  // `tries`, `maxTries` and `MAX_TRIES`, but not `entries`
  if (!/attempt|retr(y|ies)/i.test(head) && !/\btries|Tries|_TRIES/.test(head)) return []
  // `for (const order of retryQueue)` sends each order once
  if (loop.type === "ForOfStatement" && !isCounting(valueOf(source, loop.right))) return []
  const attempt = source.within(loop.body).find((each) => each.type === "TryStatement")
  return attempt?.type === "TryStatement" && attempt.handler !== null ? [attempt.block] : []
}

export const noUnsafeRetry: Rule = {
  name: "no-unsafe-retry",
  severity: "error",
  about: "A change must not be repeated, unless the other side recognises the repetition.",
  find: (source) =>
    source.nodes.flatMap((node): ReadonlyArray<Problem> => {
      const code = repeatedBy(source, node).map((each) => valueOf(source, each))
      const write = code.flatMap((each) => writesIn(source, each)).find(({ adds }) => adds)
      if (write === undefined) return []
      const helper = write.inner && functionOf(source, write.inner)
      const repeated = helper === undefined ? code : [...code, helper]
      const isKeyed = [node, ...repeated].some((each) => hasKey(source, each))
      if (isKeyed && !repeated.some((each) => isFunction(each) && makesKey(source, each))) return []
      const message = `If the answer is lost, this retry repeats a change that has already happened (${write.what}). Send an idempotency key, or do not retry.`
      return [{ node: write.call, message }]
    })
}
