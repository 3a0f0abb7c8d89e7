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
 * Returns a function that makes the replacer for texts about one part. `roots` has the path at which each part begins.
 * All parts share one pattern, made when the first text needs it.
 */
export const makePathReplacers = (
  roots: ReadonlyMap<Part, { readonly id: string }>
): ((part: Part) => (text: string) => string) => {
  const partByPath = new Map<string, Part>()
  for (const [part, { id }] of roots) if (id !== "/") partByPath.set(id, part)
  let pattern: RegExp | undefined
  return (part) => (text) => {
    if (partByPath.size === 0 || !text.includes("/")) return text
    return text.replaceAll((pattern ??= makePathPattern([...partByPath.keys()])), (_, path: string, slash: string) => {
      const named = partByPath.get(path)!
      const isRootOfSamePlan = named === part && named.tool === undefined
      return isRootOfSamePlan ? "/" : `${named.id}${slash}`
    })
  }
}

/** Matches each path as a whole, and captures the slash after it, if any. */
const makePathPattern = (paths: ReadonlyArray<string>): RegExp => {
  const escaped = paths.map(escape)
  return new RegExp(`(?<![\\w.-])(${escaped.join("|")})(/|(?![\\w.-]))`, "g")
}
