/**
 * Replaces the paths in a text by names that the model knows: the ids of its calls, and paths inside its own plan.
 */
import { escape } from "effect/RegExp"

/** A call of the model, or a plan that it wrote, which has no `tool`. */
interface Part {
  readonly id: string
  readonly tool: unknown
}

/** Returns the function for a text about `part`, an index of `parts`. All parts share one pattern, made when the first text needs it. */
export const readableIn = (
  parts: ReadonlyArray<Part>,
  roots: ReadonlyMap<number, { readonly id: string }>
): ((part: number) => (text: string) => string) => {
  const byPath = new Map<string, number>()
  for (const [index, { id }] of roots) if (id !== "/") byPath.set(id, index)
  let pattern: RegExp | undefined
  return (part) => (text) => {
    if (byPath.size === 0 || !text.includes("/")) return text
    return text.replaceAll((pattern ??= patternOf([...byPath.keys()])), (_, path: string, slash: string) => {
      const index = byPath.get(path)!
      const { id, tool } = parts[index]!
      return index === part && tool === undefined ? "/" : `${id}${slash}`
    })
  }
}

const patternOf = (paths: ReadonlyArray<string>): RegExp => {
  const escaped = paths.map(escape)
  return new RegExp(`(?<![\\w.-])(${escaped.join("|")})(/|(?![\\w.-]))`, "g")
}
