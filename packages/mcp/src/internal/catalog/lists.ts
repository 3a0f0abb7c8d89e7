/**
 * Reads what a server lists: tools, resources, their templates, prompts. Each item is checked alone, so an odd one is left out and the others stay.
 */
import type { Tool as ServerTool } from "@modelcontextprotocol/client"
import { PromptSchema, ResourceSchema, ResourceTemplateSchema, ToolSchema } from "@modelcontextprotocol/core"
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"
import { BadAnswer } from "../../McpError.ts"
import { isTooDeep } from "../text.ts"
import { rounded, roundedSchema } from "../transport/wire.ts"

const maxPages = 1_000
const maxCharacters = 64_000_000

/** For each list: its request, the capability of the server, what one item is called, and the field that names it. */
export const lists = {
  tools: { method: "tools/list", capability: "tools", kind: "tool", id: "name" },
  resources: { method: "resources/list", capability: "resources", kind: "resource", id: "uri" },
  resourceTemplates: {
    method: "resources/templates/list",
    capability: "resources",
    kind: "resource template",
    id: "uriTemplate"
  },
  prompts: { method: "prompts/list", capability: "prompts", kind: "prompt", id: "name" }
} as const
export type List = keyof typeof lists

/** Not exported: our declarations would import the package of the schemas. */
const schemas = {
  tools: ToolSchema,
  resources: ResourceSchema,
  resourceTemplates: ResourceTemplateSchema,
  prompts: PromptSchema
}

/** An item that cannot be offered. */
export interface LeftOut {
  readonly kind: (typeof lists)[List]["kind"]
  /** A resource is named by its URI. */
  readonly name: string
  readonly why: string
}

export type Item = Readonly<Record<string, unknown>>

export interface Listed<A = ServerTool> {
  readonly items: ReadonlyArray<A>
  readonly leftOut: ReadonlyArray<LeftOut>
}

/** Reads all pages. A cursor that is empty or was seen before ends the list. */
export const listOf = async (
  list: List,
  page: (cursor: string | undefined) => Promise<unknown>
): Promise<Listed<Item>> => {
  const { id, kind } = lists[list]
  const items: Array<Item> = []
  const leftOut: Array<LeftOut> = []
  const seen = new Set<unknown>([undefined, null, ""])
  // a server that repeats a cursor repeats a page
  const known = new Set<string>()
  let characters = 0
  let cursor: string | undefined
  do {
    if (seen.size > maxPages) throw bad(`its list of ${kind}s has more than ${maxPages} pages`)
    seen.add(cursor)
    const result = (await page(cursor)) as (Item & { readonly nextCursor?: string }) | null
    const all = result?.[list]
    if (!Array.isArray(all)) throw bad(`its list of ${kind}s is no list`)
    for (const one of all as ReadonlyArray<unknown>) {
      const isDeep = isTooDeep(one)
      const text = isDeep ? nameOf(one, id) : ExactJson.stringify(one)
      if (known.has(text)) continue
      known.add(text)
      characters += text.length
      if (characters > maxCharacters) throw bad(`its list of ${kind}s has more than ${maxCharacters} characters`)
      if (isDeep) {
        leftOut.push({ kind, name: text, why: "it is nested too deeply" })
        continue
      }
      const read = schemas[list].safeParse(rounded(list === "tools" ? repaired(one) : one))
      if (read.success) items.push(list === "tools" ? { ...read.data, ...schemasOf(one) } : read.data)
      else leftOut.push({ kind, name: nameOf(one, id), why: issueOf(read.error) })
    }
    cursor = result!.nextCursor
  } while (!seen.has(cursor))
  return { items, leftOut }
}

const bad = (detail: string) => new BadAnswer({ detail, stderr: [] })

const nameOf = (item: unknown, id: string): string => {
  const { [id]: name, name: other } = (item ?? {}) as Item
  return [name, other].find((one) => typeof one === "string") ?? "(no name)"
}

interface Issue {
  readonly path: ReadonlyArray<PropertyKey>
  readonly message: string
  /** The issues of each alternative. */
  readonly errors?: ReadonlyArray<ReadonlyArray<Issue>>
}

/** The first fault, with its place. Of several alternatives, the one with the right type counts. */
export const issueOf = ({ issues: [issue] }: { readonly issues: ReadonlyArray<unknown> }): string => {
  const { errors = [], message, path } = issue as Issue
  const issues = errors.find((one) => !one.some(({ path: [key] }) => key === "type"))
  const inner = issues === undefined ? message : issueOf({ issues })
  return `${path.map((key) => `${String(key)}: `).join("")}${inner}`
}

interface Schemas {
  readonly inputSchema?: unknown
  readonly outputSchema?: unknown
}

/** A schema without a type describes an object. An output schema may describe any value since 2026-07-28. */
const schemasOf = (tool: unknown): Schemas => {
  const { inputSchema, outputSchema } = (tool ?? {}) as Schemas
  const isRecord = typeof inputSchema === "object" && inputSchema !== null
  return {
    inputSchema: roundedSchema(isRecord && !("type" in inputSchema) ? { ...inputSchema, type: "object" } : inputSchema),
    ...(outputSchema === undefined ? {} : { outputSchema: roundedSchema(outputSchema) })
  }
}

/** The tool as the SDK's schema accepts it. */
const repaired = (tool: unknown): unknown => {
  if (typeof tool !== "object" || tool === null) return tool
  const { inputSchema, outputSchema } = schemasOf(tool)
  const isSchema = typeof outputSchema === "object" && outputSchema !== null
  return { ...tool, inputSchema, ...(isSchema ? { outputSchema: { type: "object" } } : {}) }
}
