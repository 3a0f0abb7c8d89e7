/**
 * The compile step: strips types, refuses what the guest runtime cannot follow, and hands every async function to that runtime
 * as a generator. No edit adds or removes a line break, so errors keep their lines.
 */
import { type AnyNode, type BlockStatement, type Function as FunctionNode, parse, type Token, tokTypes } from "acorn"
import { fullAncestor } from "acorn-walk"
import MagicString from "magic-string"
import { stripTypeScriptTypes } from "node:module"
import { hasBehaviour } from "../guest/rules.ts"
import type { Failure } from "../protocol.ts"
import { forgottenIn, lastExpressions } from "./ending.ts"

/** The name under which the compiled program sees the runtime. */
const rt = "$toolscope"

const staticCombinators = new Set(["all", "allSettled", "any", "race"])
const globalCombinators = new Set(["quorum", "timeout"])

class Refused extends Error {
  readonly failure: Failure
  constructor(failure: Failure) {
    super()
    this.failure = failure
  }
}

const invalid = (line: number, message: string): Refused => new Refused({ _tag: "Invalid", line, message })

const lineOf = (node: AnyNode): number => node.loc!.start.line

/** The parsers and the walk are recursive. Node's type stripper never works again in a thread in which its stack has overflowed. */
export const tooDeep: Failure = { _tag: "Invalid", line: 0, message: "the program nests too deeply" }

/** Returns the source of a function from the runtime to the program, or the first reason why the program cannot run. */
export const compile = (source: string, tools: ReadonlyArray<string>, version: number): string | Failure => {
  try {
    const parsed = read(source, version)
    check(parsed.tree, new Set(tools))
    return `"use strict"; (${rt}) => ${rewrite(parsed)}`
  } catch (error) {
    if (error instanceof Refused) return error.failure
    const isOverflow = /call stack|out of bounds|unreachable/.test(String(error))
    return isOverflow ? tooDeep : { _tag: "Invalid", line: 0, message: `the program cannot be read: ${String(error)}` }
  }
}

interface Parsed {
  readonly text: string
  readonly tree: AnyNode
  readonly tokens: ReadonlyArray<Token>
  /** The expressions whose value is the result. */
  readonly results: ReadonlyArray<AnyNode>
}

const read = (source: string, version: number): Parsed => {
  if (/^\s*```/.test(source)) throw invalid(1, "pass the program without a Markdown fence")
  // the function makes `await` and `return` legal at the top
  const wrapped = `(async () => {${source.replace(/^\ufeff?(#!.*)?/, "")}\n})`
  const last = source.split("\n").length
  try {
    const text = stripTypeScriptTypes(wrapped)
    const tokens: Array<Token> = []
    const tree = parse(text, {
      onToken: tokens,
      ecmaVersion: "latest",
      sourceType: "module",
      locations: true,
      preserveParens: true
    })
    const [only, second] = tree.body
    const inner = only?.type === "ExpressionStatement" ? only.expression : undefined
    const isWhole = inner?.type === "ParenthesizedExpression" && inner.expression.type === "ArrowFunctionExpression"
    if (second !== undefined || !isWhole) throw invalid(last, "a brace closes that was never opened")
    const body = (inner.expression as FunctionNode).body as BlockStatement
    const uncalled =
      uncalledIn(body) ?? (hasBehaviour(version, "refusesForgottenFunction") ? forgottenIn(body) : undefined)
    if (uncalled !== undefined)
      throw invalid(lineOf(uncalled), "this function is never called: write its body as the program")
    const results = hasBehaviour(version, "returnsLastExpression")
      ? lastExpressions(body).map(({ expression }) => expression)
      : []
    return { text, tree, tokens, results }
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    // acorn has the line in a field, and Node at the start of the stack
    const line = (error as { loc?: { line: number } }).loc?.line ?? Number(/^:(\d+)/.exec(error.stack ?? "")?.[1] ?? 0)
    const message = /'import'.*'export'/.test(error.message)
      ? "a program cannot import or export: call `tools`, and `return` the result"
      : error.message
          .replace(/ \(\d+:\d+\)$/, "")
          .replace(/ in strip-only mode$/, ": write plain JavaScript instead")
          .replace(/\.$/, "")
    throw invalid(Math.min(line, last), message)
  }
}

// ---- checks

/** Models often write a function as the whole program, which would succeed without having done anything. */
const uncalledIn = ({ body }: BlockStatement): AnyNode | undefined => {
  const isBare = (node: AnyNode): boolean =>
    node.type === "ExpressionStatement" || node.type === "ParenthesizedExpression"
      ? isBare(node.expression)
      : isFunction(node)
  return body.every(isBare) ? body.at(-1) : body.find((node) => node.type === "ExpressionStatement" && isBare(node))
}

const unsupported = (node: AnyNode): string | undefined => {
  if (node.type === "ForOfStatement" && node.await) return '"for await" is not available: use "for" and await each item'
  if ("generator" in node && node.generator && node.async) return "async generators are not available: return an array"
  if (node.type === "VariableDeclaration" && node.kind === "await using")
    return '"await using" is not available: use "finally"'
  if (node.type === "ImportExpression" || (node.type === "MetaProperty" && node.meta.name === "import"))
    return "a program cannot import: call `tools`"
  if (node.type === "Identifier" && node.name.startsWith(rt)) return `names that begin with ${rt} are reserved`
  if (node.type !== "Literal" || typeof node.value !== "number" || Number.isSafeInteger(node.value)) return undefined
  const digits = node.raw!.replaceAll("_", "")
  return /^\d+$/.test(digits) ? `a number cannot hold ${digits} exactly: write ${digits}n, or "${digits}"` : undefined
}

const isTools = (node: AnyNode | null | undefined): boolean => node?.type === "Identifier" && node.name === "tools"

const nameOf = (key: AnyNode, isComputed: boolean): unknown =>
  key.type === "Literal" ? key.value : key.type === "Identifier" && !isComputed ? key.name : undefined

/** The names in `tools.name`, `tools["name"]` or `const { name } = tools`. */
const toolsIn = (node: AnyNode): ReadonlyArray<unknown> => {
  if (node.type === "MemberExpression" && isTools(node.object)) return [nameOf(node.property, node.computed)]
  if (node.type !== "VariableDeclarator" || node.id.type !== "ObjectPattern" || !isTools(node.init)) return []
  return node.id.properties.map((one) => (one.type === "Property" ? nameOf(one.key, one.computed) : undefined))
}

/** Whether an identifier declares a variable, or assigns to one. */
const isBinding = (node: AnyNode, parent: AnyNode): boolean =>
  ("id" in parent && parent.id === node) ||
  ("params" in parent && parent.params.includes(node as never)) ||
  ("left" in parent && parent.left === node && parent.type.startsWith("Assignment")) ||
  ["ObjectPattern", "ArrayPattern", "RestElement", "CatchClause"].includes(parent.type)

const check = (tree: AnyNode, tools: ReadonlySet<string>): void => {
  const unknown: Array<Failure> = []
  const ownTools: Array<AnyNode> = []
  fullAncestor(tree, (node, _, ancestors) => {
    const why = unsupported(node)
    if (why !== undefined) throw invalid(lineOf(node), why)
    if (isTools(node) && isBinding(node, ancestors.at(-2) as AnyNode)) ownTools.push(node)
    for (const tool of toolsIn(node))
      if (typeof tool === "string" && !tools.has(tool)) unknown.push({ _tag: "UnknownTool", tool, line: lineOf(node) })
  })
  // if the program has a variable of that name, the host refuses unknown tools when they are called
  if (unknown[0] !== undefined && ownTools.length === 0) throw new Refused(unknown[0])
}

// ---- rewriting

const isFunction = (node: AnyNode): node is AnyNode & FunctionNode => "generator" in node

/** Whether a node has its own `this`, `arguments` and `super`. */
const isHome = (node: AnyNode): boolean =>
  ["FunctionExpression", "FunctionDeclaration", "StaticBlock", "PropertyDefinition"].includes(node.type)

const tokensIn = (tokens: ReadonlyArray<Token>, from: number, to: number): ReadonlyArray<Token> => {
  const indexOf = (position: number): number => {
    let [low, high] = [0, tokens.length]
    while (low < high) {
      const middle = (low + high) >> 1
      if (tokens[middle]!.start < position) low = middle + 1
      else high = middle
    }
    return low
  }
  return tokens.slice(indexOf(from), indexOf(to))
}

const rewrite = ({ results, text, tokens, tree }: Parsed): string => {
  const out = new MagicString(text)
  const uses = { arguments: new Set<AnyNode>(), super: new Set<AnyNode>() }
  // the walk leaves inner nodes first, so outer text must go around theirs
  const wrap = ({ end, start }: Pick<AnyNode, "start" | "end">, before: string, after: string): void =>
    void out.prependRight(start, before).appendLeft(end, after)
  const replace = (start: number, length: number, by: string): void => void out.update(start, start + length, by)

  /** `async (a) => x` becomes `(...args) => { return task(() => (function* (a) { return x }).apply(this, args)) }`. */
  const asGenerator = (node: AnyNode & FunctionNode, parent: AnyNode): void => {
    const isArrow = node.type === "ArrowFunctionExpression"
    const isMethod =
      (parent.type === "MethodDefinition" || (parent.type === "Property" && parent.method)) && parent.value === node
    const head = tokensIn(tokens, isMethod ? parent.start : node.start, node.body.start)
    const keyword = head.find(({ end, start }) => text.slice(start, end) === "async")!
    // the keyword may be all that separates a method from the field before it
    replace(keyword.start, "async".length, isMethod && parent.type === "MethodDefinition" && !parent.static ? ";" : "")
    const [open, close] = uses.super.has(node)
      ? [`({ __proto__: ${rt}.forwarding((key) => super[key], (key, value) => { super[key] = value }), *run`, "}).run"]
      : ["(function*", ")"]
    const begin = `{ return ${rt}.task(() => ${open}`
    if (node.expression) wrap(node.body, "{ return (", ") }")
    // a generator has `arguments` of its own, so this arrow keeps its parameters, and passes on those of the function around it
    if (isArrow && uses.arguments.has(node)) return wrap(node.body, `${begin}() `, `${close}.apply(this, arguments)) }`)
    const first = isArrow ? head[1]! : head.find(({ start, type }) => start >= node.start && type === tokTypes.parenL)!
    if (isArrow) replace(head.at(-1)!.start, "=>".length, "")
    if (first.type !== tokTypes.parenL) wrap(first, "(", ")")
    // the outer function needs as many plain parameters, to keep its `length`
    const optional = node.params.findIndex(({ type }) => type === "AssignmentPattern" || type === "RestElement")
    const plain = node.params.slice(0, optional === -1 ? undefined : optional).map((_, index) => `${rt}${index}`)
    const params = [...plain, `...${rt}Args`].join(", ")
    const [outer, args] = isArrow ? [`(${params}) =>`, `[${params}]`] : [`(${params})`, "arguments"]
    wrap({ start: first.start, end: node.end }, `${outer} ${begin}`, `${close}.apply(this, ${args})) }`)
  }

  fullAncestor(tree, (node, _, path) => {
    const ancestors = path as ReadonlyArray<AnyNode>
    const used =
      node.type === "Super"
        ? "super"
        : node.type === "Identifier" && node.name === "arguments"
          ? "arguments"
          : undefined
    if (used !== undefined)
      for (const around of ancestors.slice(Math.max(0, ancestors.findLastIndex(isHome)))) uses[used].add(around)
    if (isFunction(node) && node.async) asGenerator(node, ancestors.at(-2)!)
    if (node.type === "AwaitExpression") {
      // a bare parenthesis could continue the statement on the line before
      replace(node.start, "await".length, `${rt}.same(yield (`)
      out.appendLeft(node.end, "))")
    }
    if (node.type === "TryStatement" && node.finalizer && ancestors.findLast(isFunction)?.async === true)
      wrap(node.finalizer, `{ const ${rt}Lower = ${rt}.shield(); try `, ` finally { ${rt}Lower() } }`)
    if (node.type === "ExpressionStatement" && results.includes(node.expression)) wrap(node.expression, "return (", ")")
    if (node.type !== "CallExpression") return
    const { callee } = node
    if (callee.type === "Identifier" && globalCombinators.has(callee.name)) wrap(callee, `${rt}.owning(`, ")")
    if (callee.type !== "MemberExpression" || callee.computed || callee.optional) return
    const [receiver, name] = [callee.object, (callee.property as { name: string }).name]
    if (receiver.type !== "Identifier" || receiver.name !== "Promise" || !staticCombinators.has(name)) return
    const breaks = text.slice(callee.start, callee.end).replaceAll(/[^\n]/g, "")
    replace(callee.start, callee.end - callee.start, `${rt}.owningMember(Promise, "${name}"${breaks})`)
  })
  return out.toString()
}
