/**
 * Judges a call by its name and its arguments: can it be stopped, does it change something, may it run twice?
 */
import {
  apiOf,
  around,
  type Call,
  callsIn,
  functionOf,
  isFunction,
  isInside,
  lastName,
  type Node,
  pathOf,
  propertyOf,
  type Source,
  stringOf,
  textOf,
  unwrap,
  valueOf,
  wordsIn
} from "./source.ts"

/** Arguments with these names bring an AbortSignal along, or may do so. */
const bringsSignal =
  /signal|abort|^(controller|config|options|opts|ctx|context|extra|init|requestInit)$|(Config|Options|Context|Init)$/i

/** Does an argument of the call hold an AbortSignal, or a timeout of its own? Unclear cases count as yes. */
export const canStop = (source: Source, { arguments: args }: Call): boolean =>
  args.some((arg) => {
    const node = unwrap(arg.type === "SpreadElement" ? arg.argument : arg)
    // AbortSignal.timeout(ms), withTimeout(options)
    if (node.type === "CallExpression") return pathOf(node.callee)[0] === "AbortSignal" || canStop(source, node)
    // optionsList[i]
    if (node.type === "MemberExpression" && node.computed) return /config|options/i.test(textOf(source, node.object))
    if (node.type !== "ObjectExpression") return bringsSignal.test(pathOf(node).at(-1)!)
    return node.properties.some((each) => {
      if (each.type === "SpreadElement") return bringsSignal.test(pathOf(each.argument).at(-1)!)
      return each.key.type === "Identifier" && /signal|timeout|^config$/i.test(each.key.name)
    })
  })

/**
 * Names of calls that probably leave this process, or run for long: `searchHotels`, `doGenerate`, `invoke`. We follow functions
 * of the same file instead of judging their names. All other calls count as short and local.
 */
const leaves =
  /^_?(do[A-Z]|(fetch|search|download|upload|send|call|invoke|exec|execute|run|request|query|generate|ask|load|get|list|find|post|put|patch|delete|save|update|insert|create|embed|complete|chat|stream|scrape|crawl|translate|summari[sz]e|research|book|order|pay|charge|buy|open|browse|sync|import|export|deploy|analy[sz]e)(?![a-z]))/
/** The same verbs, but for values that the process has: `getState`, `createContext`. */
const local =
  /^(get|create|load|update|delete|find|list)_?(State|Context|Store|Num|Count|Config|Options?|Key|Name|Type|Instance|Schema|Tokens?|Message|Prompt|Id|Url|Path|Value|Item|Property|Attribute|Hash|Reader|Writer|Iterator|Callback|Manager)/

const cleanup =
  /^#?_*(close|dispose|shutdown|shutDown|stop|teardown|tearDown|cleanup|cleanUp|destroy|terminate|disconnect)(?![a-z])|[sS]hutdown|[tT]eardown/

/** Is the code part of a function such as `close()`? A cleanup should run to its end, not stop half-way. */
export const isCleanup = (source: Source, node: Node): boolean =>
  around(source, node, (each) => {
    const key = each.type === "FunctionDeclaration" ? each.id : each.type === "MethodDefinition" ? each.key : undefined
    return (key?.type === "Identifier" || key?.type === "PrivateIdentifier") && cleanup.test(key.name)
  }) !== undefined

/** The calls whose results a function waits for or returns. */
const awaitedIn = (source: Source, func: Node): ReadonlyArray<Call> =>
  callsIn(source, func).filter((call) => {
    if (functionOf(source, call) !== func) return false
    let inner: Node = call
    let outer = source.parentOf(call)
    // what follows the call in a chain, such as `.then(…)`, belongs to it
    while (outer !== undefined && (outer.type === "MemberExpression" || outer.type === "ChainExpression")) {
      const next = source.parentOf(outer)
      if (next?.type === "CallExpression" && next.callee === outer) return false
      inner = outer
      outer = next
    }
    return (
      outer?.type === "AwaitExpression" ||
      outer?.type === "ReturnStatement" ||
      (outer?.type === "ArrowFunctionExpression" && outer.body === inner)
    )
  })

/** `f(x)` of `f(x).then(g).catch(h)`. */
export const startOf = (node: Node): Node => {
  const call = unwrap(node)
  if (call.type !== "CallExpression") return call
  const callee = unwrap(call.callee)
  return callee.type === "MemberExpression" && /^(then|catch|finally)$/.test(lastName(callee))
    ? startOf(callee.object)
    : call
}

export type Work =
  /** Nothing that needs to be stopped. */
  | "none"
  /** Work that receives an AbortSignal. */
  | "stoppable"
  /** Work that runs until it ends by itself. */
  | "unstoppable"

/** Follows calls into functions of the same file, but no further than this. */
const depth = 4

/** Does the name of a call suggest that it leaves this process, or runs for long? */
const isLeaving = (name: string): boolean => {
  if (/^(axios|got|ky)$/.test(name)) return true
  const path = name.split(".")
  const last = path.at(-1)!
  if (!leaves.test(last) || local.test(last)) return false
  if (
    /^_?(create|get|load)\w*(Function|Factory|Client|Server|Handler|Error|Element|Request|Response|Stream|Span)$/.test(
      last
    )
  ) {
    return false
  }
  const owner = path.at(-2) ?? ""
  if (last === "call") return false // Function.prototype.call
  // `cache.get`, `skills.list`: without a client, these words say nothing
  if (/^(get|list|find|load|update|create)$/.test(last))
    return /api|client|http|axios|^ky$|^got$|^db$|prisma|service/i.test(owner)
  return !/cache|map|registry|memory|state/i.test(owner)
}

/** Judges the work that an expression starts. */
export const workOf = (source: Source, expression: Node, level = 0): Work => {
  const node = startOf(expression)
  if (node.type !== "CallExpression") return "none"
  const work = workOfCall(source, node, level)
  return work === "unstoppable" && (canStop(source, node) || /signal|abort/i.test(textOf(source, node)))
    ? "stoppable"
    : work
}

const workOfCall = (source: Source, node: Call, level: number): Work => {
  const value = valueOf(source, node.callee)
  if (isFunction(value)) return level < depth ? workIn(source, value, level + 1) : "none"
  const { from = "", name } = apiOf(source, node.callee)
  if (/timers\/promises$|^(node:)?fs\b/.test(from) || /^(Promise|Object|Array|JSON|Effect|fs)\./.test(name))
    return "none"
  // the caller who passed the function knows how to stop it
  if (source.bindingOf(name, node)?.isParameter === true) return "none"
  if (isLeaving(name)) return "unstoppable"
  // wrappers such as `retry(() => …)`
  return strongest(node.arguments.filter(isFunction).map((func) => workIn(source, func, level + 1)))
}

/** Judges the work that a function starts. */
export const workIn = (source: Source, func: Node, level = 0): Work =>
  strongest(awaitedIn(source, func).map((call) => workOf(source, call, level)))

const strongest = (works: ReadonlyArray<Work>): Work =>
  works.includes("stoppable") ? "stoppable" : works.includes("unstoppable") ? "unstoppable" : "none"

export interface Write {
  readonly call: Node
  /** The call that makes the write, if `call` only leads to it through functions of this file. */
  readonly inner?: Node
  /** For example `POST request`. */
  readonly what: string
  /** Does a second one change more than the first did? */
  readonly adds: boolean
}

const files = /^(writeFile|appendFile|unlink|rm|rmdir|rename|copyFile|truncate|cp)(Sync)?$/
const sql = /^\s*(insert|update|delete|merge|drop|truncate|alter)\b/i
const people =
  /^(send|post|publish)(Mail|Email|Message|Sms|Invoice|Notification|Tweet)\w*$|^(charge|refund|transfer|pay|book|order|purchase)([A-Z]\w*)?$/

/** Addresses that only answer questions, although the request is a POST. */
const questions =
  /\/(search|query|completions|v1\/responses|embed|embeddings|rerank|generate)\b|anthropic\.com\/v1\/messages/i

const asks = (source: Source, target: Node | undefined): boolean => {
  const url = target?.type === "ObjectExpression" ? propertyOf(target, "url") : target
  return url !== undefined && questions.test(textOf(source, valueOf(source, url)))
}

/** Returns the write that a call makes outside this process, or `undefined`. */
export const writeOf = (source: Source, node: Node): Write | undefined => {
  if (node.type === "TaggedTemplateExpression") return statement(node, stringOf(node.quasi))
  if (node.type !== "CallExpression") return undefined
  const { from, name: written } = apiOf(source, node.callee)
  const name = written.replace(/^(globalThis|window)\./, "")
  const last = name.split(".").at(-1)!
  const [first, second] = node.arguments
  const options = name === "fetch" || first?.type !== "ObjectExpression" ? second : first
  const client = /(^|\.)(axios|ky|got|http|httpClient|HttpClient|HttpClientRequest|superagent)\.(\w+)$/.exec(name)?.[3]
  const asked = /^(fetch|axios|ky|got)$/.test(name)
    ? propertyOf(options && valueOf(source, options), "method")
    : undefined
  const method = (asked === undefined ? client : stringOf(valueOf(source, asked)))?.toUpperCase()
  if (method === "POST" && asks(source, first)) return undefined
  if (method !== undefined && /^(POST|PUT|PATCH|DELETE|DEL)$/.test(method)) {
    return { call: node, what: `${method} request`, adds: method === "POST" || method === "PATCH" }
  }
  if (files.test(last) && (from === undefined ? /(^|\.)(fs|fsp|promises)\./.test(name) : /^(node:)?fs\b/.test(from))) {
    return { call: node, what: last, adds: last.startsWith("append") }
  }
  if (/^(query|execute|run|exec|prepare|unsafe|\$executeRaw\w*)$/.test(last)) return statement(node, stringOf(first))
  if (/(^|\.)(prisma|db)\.\w+\.(create|createMany|update|updateMany|upsert|delete|deleteMany)$/.test(name)) {
    return { call: node, what: name, adds: last.startsWith("create") }
  }
  // `spend(charge(usage))` computes a value
  const isValue = source.parentOf(node)?.type === "CallExpression"
  // MCP servers report their progress with `sendNotification({ method: "notifications/progress" })`
  const isProtocol = stringOf(propertyOf(first, "method"))?.startsWith("notifications/") === true
  return people.test(last) && !isValue && !isProtocol ? { call: node, what: last, adds: true } : undefined
}

const statement = (call: Node, text: string | undefined): Write | undefined => {
  const verb = text === undefined ? undefined : sql.exec(text)?.[1]
  if (verb === undefined) return undefined
  const adds = /^insert$/i.test(verb) && !/on conflict|on duplicate|where not exists/i.test(text!)
  return { call, what: `${verb.toUpperCase()} statement`, adds }
}

/** The writes in an expression, and in the functions of this file that it calls. */
export const writesIn = (source: Source, node: Node, level = 0): ReadonlyArray<Write> =>
  source.within(node).flatMap((each): ReadonlyArray<Write> => {
    const write = writeOf(source, each)
    if (each.type !== "CallExpression") return write === undefined ? [] : [write]
    const value = valueOf(source, each.callee)
    if (!isFunction(value)) return write === undefined ? [] : [write]
    if (level >= depth || isInside(value, node)) return []
    return writesIn(source, value, level + 1)
      .slice(0, 1)
      .map((inner) => ({ inner: inner.call, ...inner, call: each }))
  })

const key = /idempoten|dedup|requestId/i

/** Does the code send a key by which the other side recognizes a repetition? */
export const hasKey = (source: Source, node: Node): boolean => wordsIn(source, node).some((word) => key.test(word))

/** Does the code make up its key each time that it runs? */
export const makesKey = (source: Source, node: Node): boolean =>
  source
    .within(node)
    .some(
      (each) =>
        each.type === "Property" &&
        wordsIn(source, each.key).some((word) => /idempoten|dedup/i.test(word)) &&
        each.value.type === "CallExpression" &&
        /^(randomUUID|uuid(v4)?|v4|nanoid)$/i.test(lastName(each.value.callee))
    )
