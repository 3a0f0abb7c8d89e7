import type { Rule } from "../rule.ts"
import { apiOf, type Node, type Source } from "../source.ts"

/** A framework's own way to run the calls of a turn. */
interface Loop {
  readonly from: RegExp
  readonly name: RegExp
  /** The options that give it tools. Without one, there are no calls. */
  readonly needs?: ReadonlyArray<string>
  /** The package that replaces it. A file that imports this package has already been adapted, unless the import itself must change. */
  readonly adapter: string
  readonly isReplaced?: true
  readonly message: string
}

const loops: ReadonlyArray<Loop> = [
  {
    from: /^@langchain\/langgraph\/prebuilt$/,
    name: /^ToolNode$/,
    adapter: "@toolscope/langgraph",
    isReplaced: true,
    message:
      "This ToolNode leaves its calls running after an abort, and repeats finished ones after an interrupt. Import ToolNode from"
  },
  {
    from: /^@langchain\/langgraph\/prebuilt$/,
    name: /^createReactAgent$/,
    needs: ["tools"],
    adapter: "@toolscope/langgraph",
    message:
      "This agent leaves its calls running after an abort, and drops their results. As its tools, pass a ToolNode of"
  },
  {
    from: /^langchain$/,
    name: /^createAgent$/,
    needs: ["tools"],
    adapter: "@toolscope/langgraph",
    message: "This agent leaves its calls running after an abort, and drops their results. Add toolscopeMiddleware() of"
  },
  {
    from: /^@openai\/agents(-core)?$/,
    name: /^Agent(\.create)?$/,
    needs: ["tools", "mcpServers"],
    adapter: "@toolscope/openai-agents",
    message:
      "This agent tells its model to try again after a failed call that may have acted. Make its tools with toolscope() of"
  },
  {
    from: /^@google\/adk$/,
    name: /^(InMemory)?Runner$/,
    adapter: "@toolscope/adk",
    message: "This runner drops the results of its calls after an abort or a confirmation. Add the ToolscopePlugin of"
  },
  {
    from: /^@google\/adk$/,
    name: /^ParallelAgent$/,
    adapter: "@toolscope/adk",
    isReplaced: true,
    message: "When one branch of this agent fails, the others continue. Import ParallelAgent from"
  },
  {
    from: /^ai$/,
    name: /^((generate|stream)Text|ToolLoopAgent)$/,
    needs: ["tools"],
    adapter: "@toolscope/ai-sdk",
    message:
      "The AI SDK neither limits nor stops the calls of a turn when one fails. Pass the tools through toolscope() of"
  }
]

const hasOption = (options: Node | undefined, names: ReadonlyArray<string>): boolean =>
  options?.type === "ObjectExpression" &&
  options.properties.some(
    (each) =>
      each.type === "Property" &&
      each.key.type === "Identifier" &&
      names.includes(each.key.name) &&
      !(each.value.type === "ArrayExpression" && each.value.elements.length === 0)
  )

const loopsIn = (source: Source): ReadonlyArray<Loop> =>
  loops.filter(
    ({ adapter, from, isReplaced }) =>
      [...source.modules].some((module) => from.test(module)) && (isReplaced ?? !source.modules.has(adapter))
  )

export const preferAdapter: Rule = {
  name: "prefer-adapter",
  severity: "note",
  about: "A framework runs the tool calls of a turn without owning them, and Toolscope has an adapter for it.",
  find: (source) => {
    const possible = loopsIn(source)
    if (possible.length === 0) return []
    return source.nodes.flatMap((node) => {
      if (node.type !== "NewExpression" && node.type !== "CallExpression") return []
      const { from = "", name } = apiOf(source, node.callee)
      const loop = possible.find((each) => each.from.test(from) && each.name.test(name))
      if (loop === undefined || (loop.needs !== undefined && !hasOption(node.arguments[0], loop.needs))) return []
      return [{ node, message: `${loop.message} ${loop.adapter}.` }]
    })
  }
}
