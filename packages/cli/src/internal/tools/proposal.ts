/**
 * Writes the current contract of every tool into a configuration of MCP servers. The new file gives no tool more rights than before. Contracts that
 * no operator has confirmed get a note under `review`, with the hints of the server. Everything that the operator or another program has written
 * stays the same. Pure.
 */
import { Contract } from "@toolscope/core"
import type { McpTools } from "@toolscope/mcp"
import { oneLine } from "../terminal/text.ts"

type Json = { readonly [key: string]: unknown }

export interface Proposal {
  /** The whole configuration, which may contain secrets. */
  readonly whole: Json
  /** Only our own keys, which contain no secrets. */
  readonly part: Json
  readonly tools: number
  /** The number of contracts that no operator has confirmed. */
  readonly toReview: number
}

/** `config` is the parsed file, which must be valid. */
export const propose = (config: Json, entries: ReadonlyArray<McpTools.Entry>): Proposal => {
  const key = config.mcpServers === undefined ? "servers" : "mcpServers"
  const servers = config[key] as { readonly [name: string]: Json }
  const whole: Record<string, Json> = { ...servers }
  const part: Record<string, Json> = {}
  let toReview = 0
  for (const [name, entry] of Object.entries(servers)) {
    const listed = entries.filter(({ server }) => server === name)
    if (listed.length === 0) continue
    const own = (entry.toolscope ?? {}) as Json
    const said = (own.tools ?? {}) as Json
    const before = (own.review ?? {}) as { readonly [tool: string]: string }
    const tools: Record<string, unknown> = {}
    const review: Record<string, string> = {}
    for (const one of listed) {
      const { contract } = one.tool
      const isSaid = Object.hasOwn(said, one.name)
      put(tools, one.name, isSaid ? said[one.name] : spelled(contract))
      const note = isSaid ? before[one.name] : noteOf(one, own.trust === true)
      if (note === undefined) continue
      put(review, one.name, note)
      toReview++
    }
    const toolscope = { ...own, tools, review }
    const { review: _, ...reviewed } = toolscope
    part[name] = { toolscope: Object.keys(review).length === 0 ? reviewed : toolscope }
    whole[name] = { ...entry, ...part[name] }
  }
  return { whole: { ...config, [key]: whole }, part: { [key]: part }, tools: entries.length, toReview }
}

/** Works even for a name such as `__proto__`. */
const put = (record: Record<string, unknown>, name: string, value: unknown): void => {
  Object.defineProperty(record, name, { value, enumerable: true, configurable: true, writable: true })
}

/** Writes every field, so that an operator can see and change it. */
const spelled = (contract: Contract.Contract): unknown => {
  const { asserted: _, commit: _commit, effect, ...fields } = Contract.toData(contract)
  return effect === "none" && Object.keys(fields).length === 0 ? "readOnly" : { effect, ...fields }
}

const noteOf = ({ hints }: McpTools.Entry, isTrusted: boolean): string => {
  const said = hintsText(hints)
  if (said === undefined) return "nobody says what this tool does, so Toolscope assumes the worst"
  return isTrusted
    ? `taken from the hints of the server, because "trust" is true: ${said}`
    : `Toolscope assumes the worst, because it does not trust the hints of the server: ${said}`
}

/** Returns the hints as text, or `undefined` if there are none. */
export const hintsText = (hints: McpTools.Hints): string | undefined => {
  const { destructiveHint, idempotentHint, openWorldHint, readOnlyHint } = hints
  const known = { readOnlyHint, destructiveHint, idempotentHint, openWorldHint }
  const said = Object.entries(known).flatMap(([key, value]) =>
    // the server may send anything
    typeof value === "boolean" ? [oneLine(`${key}: ${String(value)}`)] : []
  )
  return said.length === 0 ? undefined : said.join(", ")
}
