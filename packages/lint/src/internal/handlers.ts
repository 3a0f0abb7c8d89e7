/**
 * Finds the functions that agents call as tools, in the libraries that we know.
 */
import type { TSESTree } from "@typescript-eslint/types"
import {
  apiOf,
  type Call,
  type Func,
  isEffectFn,
  isFunction,
  lastName,
  type Node,
  propertyOf,
  type Source,
  valueOf
} from "./source.ts"

export type Library = "Toolscope" | "AI SDK" | "LangChain" | "OpenAI Agents" | "Mastra" | "MCP SDK" | "Effect AI"

export interface Definition {
  readonly library: Library
  /** The function that agents call, if this file has it. */
  readonly func: Func | undefined
  /** The call that defines the tool. */
  readonly definition: Node
  /** The object literal that describes the tool. */
  readonly options: Node | undefined
  /** The place in which the library passes the AbortSignal to the function. `undefined` if it passes none. */
  readonly signal: string | undefined
}

export interface Handler extends Definition {
  readonly func: Func
}

/** Modules that export `tool`, `createTool` or `dynamicTool`, which take an object with `execute`. */
const executes = [
  { from: /^ai$|^@ai-sdk\//, library: "AI SDK", signal: "an abortSignal in the second parameter" },
  { from: /^@openai\/agents/, library: "OpenAI Agents", signal: "a signal in the third parameter" },
  { from: /^@mastra\//, library: "Mastra", signal: "an abortSignal in the second parameter" },
  { from: /^@toolscope\/promise$/, library: "Toolscope", signal: "a signal in the second parameter" }
] as const

const known = new WeakMap<Source, ReadonlyArray<Definition>>()

/** The functions of all tools that a file defines, without those that it imports. */
export const handlersOf = (source: Source): ReadonlyArray<Handler> =>
  definitionsOf(source).filter((each): each is Handler => each.func !== undefined)

/** All tools that a file defines. */
export const definitionsOf = (source: Source): ReadonlyArray<Definition> => {
  const before = known.get(source)
  if (before !== undefined) return before
  const modules = [...source.modules]
  const mcp = modules.some((from) => from.startsWith("@modelcontextprotocol/"))
  const effectAi = modules.some((from) => /^effect\/(unstable\/)?ai|^@effect\/ai/.test(from))
  const found = source.nodes.flatMap((node) => {
    if (node.type === "NewExpression") return ofNew(source, node)
    if (node.type === "ClassDeclaration" || node.type === "ClassExpression") return toolClass(source, node)
    return node.type === "CallExpression" ? ofCall(source, node, { mcp, effectAi }) : []
  })
  known.set(source, found)
  return found
}

const ofCall = (
  source: Source,
  node: Call,
  { effectAi, mcp }: { readonly mcp: boolean; readonly effectAi: boolean }
): ReadonlyArray<Definition> => {
  const { from = "", name } = apiOf(source, node.callee)
  const last = name.split(".").at(-1)!
  const [first, second] = node.arguments
  const handler = (
    library: Library,
    func: Node | undefined,
    options: Node | undefined,
    signal?: string
  ): ReadonlyArray<Definition> => {
    const given = func && valueOf(source, func)
    const value =
      (given?.type === "CallExpression" && isEffectFn(source, given) ? given.arguments.find(isFunction) : undefined) ??
      given
    if (isFunction(value)) return [{ library, func: value, definition: node, options, signal }]
    const isImported = value?.type === "Identifier" || value?.type === "MemberExpression"
    return isImported ? [{ library, func: undefined, definition: node, options, signal }] : []
  }
  if (/^(tool|createTool|dynamicTool)$/.test(last)) {
    const library = executes.find((each) => each.from.test(from))
    if (library !== undefined) return handler(library.library, propertyOf(first, "execute"), first, library.signal)
    if (/langchain/.test(from)) return handler("LangChain", first, second, "a signal in the second parameter")
  }
  if (from === "@toolscope/core" || from === "@toolscope/core/Tool") {
    if (name === "Tool.make") return handler("Toolscope", propertyOf(second, "handler"), second)
    if (name === "Tool.fromPromise") {
      const options = node.arguments.find((each) => each.type === "ObjectExpression")
      const func = propertyOf(options, "execute") ?? propertyOf(options, "handler")
      return handler("Toolscope", func, options, "a signal in the second parameter")
    }
  }
  if (from === "ai" && /^(generate|stream)Text$/.test(last)) return toolsIn(source, node)
  if (mcp && last === "setRequestHandler" && first !== undefined && lastName(first) === "CallToolRequestSchema") {
    return handler("MCP SDK", second, undefined, "a signal in the last parameter")
  }
  if (mcp && /^(registerTool|tool)$/.test(last) && node.arguments.length > 1) {
    const options = node.arguments.slice(1, -1).findLast((each) => each.type === "ObjectExpression")
    return handler("MCP SDK", node.arguments.at(-1), options, "a signal in the last parameter")
  }
  if (effectAi && (last === "toLayer" || last === "of") && first?.type === "ObjectExpression") {
    return first.properties.flatMap((each) =>
      each.type === "Property" ? handler("Effect AI", each.value, undefined) : []
    )
  }
  return []
}

/** The tools that `generateText({ tools: { search: { execute } } })` describes without calling `tool`. */
const toolsIn = (source: Source, node: Call | TSESTree.NewExpression): ReadonlyArray<Handler> => {
  const tools = propertyOf(node.arguments[0], "tools")
  if (tools?.type !== "ObjectExpression") return []
  const signal = "an abortSignal in the second parameter"
  return tools.properties.flatMap((each) => {
    const options = each.type === "Property" ? each.value : undefined
    const execute = propertyOf(options, "execute")
    const func = execute === undefined ? undefined : valueOf(source, execute)
    return isFunction(func) ? [{ library: "AI SDK", func, definition: node, options, signal }] : []
  })
}

/** `new DynamicStructuredTool({ func })` of LangChain, and `new ToolLoopAgent({ tools })` of the AI SDK. */
const ofNew = (source: Source, node: Node): ReadonlyArray<Handler> => {
  if (node.type !== "NewExpression") return []
  const { from, name } = apiOf(source, node.callee)
  if (from === "ai" && name.endsWith("Agent")) return toolsIn(source, node)
  if (!/^Dynamic(Structured)?Tool$/.test(name)) return []
  const [options] = node.arguments
  const func = propertyOf(options, "func")
  const value = func === undefined ? undefined : valueOf(source, func)
  const signal = "a signal in the third parameter"
  return isFunction(value) ? [{ library: "LangChain", func: value, definition: node, options, signal }] : []
}

/** `class Search extends StructuredTool { _call() { … } }` of LangChain. */
const toolClass = (
  source: Source,
  node: TSESTree.ClassDeclaration | TSESTree.ClassExpression
): ReadonlyArray<Handler> => {
  const { from = "", name } = node.superClass === null ? { name: "" } : apiOf(source, node.superClass)
  if (!/langchain/.test(from) || !/^(Structured)?Tool$/.test(name)) return []
  return node.body.body.flatMap((each) =>
    each.type === "MethodDefinition" && lastName(each.key) === "_call" && isFunction(each.value)
      ? [
          {
            library: "LangChain",
            func: each.value,
            definition: node,
            options: undefined,
            signal: "a signal in the third parameter"
          }
        ]
      : []
  )
}
