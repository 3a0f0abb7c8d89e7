/**
 * Replaces the paths in a text by names that the model knows: the ids of its calls, and paths inside its own plan.
 */
import { escape } from "effect/RegExp"

/** A call of the model, or a plan that it wrote, which has no `tool`. */
interface Part {
  readonly id: string
  readonly tool: unknown
}

/**
 * Returns a function that makes the replacer for texts about `part`, an index of `parts`. `roots` has the path at which
 * each part begins. All parts share one pattern, made when the first text needs it.
 */
export const makePathReplacers = (
  parts: ReadonlyArray<Part>,
  roots: ReadonlyMap<number, { readonly id: string }>
): ((part: number) => (text: string) => string) => {
  const partIndexByPath = new Map<string, number>()
  for (const [index, { id }] of roots) if (id !== "/") partIndexByPath.set(id, index)
  let pattern: RegExp | undefined
  return (part) => (text) => {
    if (partIndexByPath.size === 0 || !text.includes("/")) return text
    return text.replaceAll(
      (pattern ??= makePathPattern([...partIndexByPath.keys()])),
      (_, path: string, slash: string) => {
        const index = partIndexByPath.get(path)!
        const { id, tool } = parts[index]!
        const isRootOfSamePlan = index === part && tool === undefined
        return isRootOfSamePlan ? "/" : `${id}${slash}`
      }
    )
  }
}

/** Matches each path as a whole, and captures the slash after it, if any. */
const makePathPattern = (paths: ReadonlyArray<string>): RegExp => {
  const escaped = paths.map(escape)
  return new RegExp(`(?<![\\w.-])(${escaped.join("|")})(/|(?![\\w.-]))`, "g")
}
