/**
 * How much a host reads about the tools that `toolscope mcp` offers, because its model pays for every token of that list. Pure.
 */
import { table } from "../terminal/text.ts"

export interface Size {
  /** A server, or another part of the list. */
  readonly of: string
  readonly tools: number
  readonly characters: number
  /** A rough estimate. */
  readonly tokens: number
}

/** An average for JSON and English. */
const charsPerToken = 4

/** `list`: the tools as the host reads them, and the part of the list to which each belongs. The last size is that of the whole list. */
export const sizesOf = (list: ReadonlyArray<{ readonly of: string; readonly tool: object }>): ReadonlyArray<Size> => {
  const sizeOf = (of: string, some: typeof list): Size => {
    const characters = some.reduce((sum, { tool }) => sum + JSON.stringify(tool).length, 0)
    return { of, tools: some.length, characters, tokens: Math.round(characters / charsPerToken) }
  }
  const parts = [...new Set(list.map(({ of }) => of))]
  return [
    ...parts.map((part) =>
      sizeOf(
        part,
        list.filter(({ of }) => of === part)
      )
    ),
    sizeOf("in all", list)
  ]
}

export const sizesText = (sizes: ReadonlyArray<Size>): string => {
  const rows = sizes.map(({ characters, of, tokens, tools }) => [
    of,
    ...[tools, characters, tokens].map((count) => count.toLocaleString("en"))
  ])
  return [
    "Through `toolscope mcp`, a host reads about these tools:",
    table(["server", "tools", "characters", "tokens, about"], rows),
    'To offer fewer tools, name them in the configuration of their server: "includeTools" or "excludeTools".\n'
  ].join("\n")
}
