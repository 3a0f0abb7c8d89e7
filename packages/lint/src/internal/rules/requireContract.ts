import { definitionsOf } from "../handlers.ts"
import type { Rule } from "../rule.ts"
import { lastName, type Node, propertyOf, type Source, textOf, valueOf } from "../source.ts"

/** Has an MCP tool no annotations? Options that come from another file may have some. */
const saysNothing = (source: Source, definition: Node): boolean => {
  if (definition.type !== "CallExpression" || lastName(definition.callee) === "setRequestHandler") return false
  const options = definition.arguments.slice(1, -1).map((each) => valueOf(source, each))
  // registerTool(name, tools.search, …)
  if (lastName(definition.callee) === "registerTool" && options[0]?.type !== "ObjectExpression") return false
  return options.every(
    (each) =>
      each.type !== "Identifier" && !/annotations|(readOnly|destructive|idempotent)Hint/.test(textOf(source, each))
  )
}

export const requireContract: Rule = {
  name: "require-contract",
  severity: "note",
  about: "A tool has to say whether it changes anything, and whether it may run twice.",
  find: (source) =>
    definitionsOf(source).flatMap(({ definition, library, options }) => {
      const spreads =
        options?.type === "ObjectExpression" && options.properties.some((each) => each.type === "SpreadElement")
      if (spreads || (options !== undefined && options.type !== "ObjectExpression")) return []
      if (library === "Toolscope" && propertyOf(options, "contract") === undefined) {
        const message =
          "This tool has no contract, so nobody knows whether it may be stopped or repeated. Add `contract`: `readOnly`, `idempotent`, `request()`, `command()`, or `once([…])` for a payment."
        return [{ node: definition, message }]
      }
      if (library === "MCP SDK" && saysNothing(source, definition)) {
        const message =
          "This tool has no annotations, so hosts must assume that it destroys something. Add `readOnlyHint`, or `destructiveHint` and `idempotentHint`."
        return [{ node: definition, message }]
      }
      return []
    })
}
