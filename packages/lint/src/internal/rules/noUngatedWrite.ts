import { writesIn } from "../calls.ts"
import { type Handler, handlersOf } from "../handlers.ts"
import type { Rule } from "../rule.ts"
import { apiOf, around, lastName, type Node, propertyOf, type Source, stringOf, valueOf } from "../source.ts"

/** Is the node an argument of `Commit.run(…)`, or of `commit(…)`, which promise tools receive? */
const isGated = (source: Source, node: Node): boolean =>
  around(
    source,
    node,
    (each) => each.type === "CallExpression" && /^(Commit\.run|(\w+\.)?commit)$/.test(apiOf(source, each.callee).name)
  ) !== undefined

/** Does the handler look at its signal before it writes? */
const looksFirst = (source: Source, { func }: Handler, node: Node): boolean =>
  /throwIfAborted\(|\.aborted\b/.test(source.text.slice(func.range[0], node.range[0]))

/** Reads a field of a contract that is a preset, an object, or a call such as `Contract.make({ … })`. */
const fieldOf = (source: Source, written: Node | undefined, name: string, depth = 4): string | undefined => {
  if (written === undefined || depth === 0) return undefined
  const contract = valueOf(source, written)
  if (name === "effect" && (stringOf(contract) ?? lastName(contract)) === "readOnly") return "none"
  if (contract.type === "CallExpression")
    return fieldOf(source, contract.arguments[lastName(contract.callee) === "once" ? 1 : 0], name, depth - 1)
  if (contract.type !== "ObjectExpression") return undefined
  const own = propertyOf(contract, name)
  if (own !== undefined) return stringOf(valueOf(source, own))
  return contract.properties
    .flatMap((each) => (each.type === "SpreadElement" ? (fieldOf(source, each.argument, name, depth - 1) ?? []) : []))
    .at(-1)
}

export const noUngatedWrite: Rule = {
  name: "no-ungated-write",
  severity: "warning",
  about: "A tool must not change anything after its call was cancelled.",
  find: (source) =>
    handlersOf(source).flatMap((handler) => {
      const writes = writesIn(source, handler.func.body).filter(
        ({ call, inner = call }) => !isGated(source, call) && !isGated(source, inner)
      )
      if (handler.library === "Toolscope") {
        const field = (name: string) => fieldOf(source, propertyOf(handler.options, "contract"), name)
        if (field("effect") === "none") {
          return writes.map(({ call, what }) => ({
            node: call,
            message: `The contract says that this tool only reads, but it makes a change (${what}). Correct the contract.`
          }))
        }
        if (field("commit") !== "marked") return []
        return writes.map(({ call, what }) => ({
          node: call,
          message: `This change (${what}) is outside a commit, so a stopped call is reported as Cancelled although it changed something. Put it inside \`Commit.run\` or \`commit\`.`
        }))
      }
      return writes
        .filter(({ call }) => !looksFirst(source, handler, call))
        .map(({ call, what }) => ({
          node: call,
          message: `This change (${what}) can still happen after the tool call was cancelled. Call \`signal.throwIfAborted()\` right before it.`
        }))
    })
}
