/**
 * Finds how a program ends: the expressions that give its result, or the function that it forgot to call.
 */
import type { AnyNode, BlockStatement, ExpressionStatement } from "acorn"
import { full } from "acorn-walk"

/** The statements after which nothing else runs, if they are expressions. */
export const lastExpressions = (node: AnyNode | null | undefined): ReadonlyArray<ExpressionStatement> => {
  switch (node?.type) {
    case "ExpressionStatement":
      return [node]
    case "BlockStatement":
      return lastExpressions(
        node.body.findLast(({ type }) => !["EmptyStatement", "FunctionDeclaration"].includes(type))
      )
    case "IfStatement":
      return [...lastExpressions(node.consequent), ...lastExpressions(node.alternate)]
    case "TryStatement":
      return [...lastExpressions(node.block), ...lastExpressions(node.handler?.body)]
    default:
      return []
  }
}

const functionsIn = (node: AnyNode): ReadonlyArray<readonly [name: string, node: AnyNode]> => {
  if (node.type === "FunctionDeclaration") return [[node.id!.name, node]]
  if (node.type !== "VariableDeclaration") return []
  return node.declarations.flatMap(({ id, init }) =>
    id.type === "Identifier" && init && "generator" in init ? [[id.name, init] as const] : []
  )
}

/** The name in a statement that only mentions or returns it, and so calls nothing. */
const mentionIn = (node: AnyNode): string | undefined => {
  const value =
    node.type === "ExpressionStatement" ? node.expression : node.type === "ReturnStatement" ? node.argument : undefined
  return value?.type === "Identifier" ? value.name : undefined
}

const partsOf = (node: AnyNode): ReadonlyArray<AnyNode> => {
  if (node.type === "FunctionDeclaration" || mentionIn(node) !== undefined) return []
  if (node.type !== "VariableDeclaration") return [node]
  return node.declarations.filter(({ init }) => !(init && "generator" in init))
}

const namesIn = (node: AnyNode): ReadonlySet<string> => {
  const names = new Set<string>()
  full(node, (inner) => {
    if (inner.type === "Identifier") names.add(inner.name)
  })
  return names
}

/** A model may expect its `main` to be called. A helper that is left over, beside work with a result, does no harm. */
export const forgottenIn = (program: BlockStatement): AnyNode | undefined => {
  const functions = new Map(program.body.flatMap(functionsIn))
  if (functions.size === 0) return undefined
  const reached = new Set(program.body.flatMap(partsOf).flatMap((part) => [...namesIn(part)]))
  // the set grows while we iterate
  for (const name of reached)
    if (functions.has(name)) for (const inner of namesIn(functions.get(name)!)) reached.add(inner)
  const unreached = [...functions].flatMap(([name, node]) => (reached.has(name) ? [] : [node]))
  const hasWork = unreached.some((node) => namesIn(node).has("tools"))
  const last = program.body.findLast((node) => node.type !== "EmptyStatement" && functionsIn(node).length === 0)
  const hasResult = last !== undefined && last.type !== "VariableDeclaration" && !functions.has(mentionIn(last) ?? "")
  const isForgotten = reached.has("tools") ? hasWork && !hasResult : hasWork || !hasResult
  return isForgotten ? unreached.at(-1) : undefined
}
