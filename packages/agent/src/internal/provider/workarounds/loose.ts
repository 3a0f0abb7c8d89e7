/**
 * Tools for a provider that has refused their schemas. Anthropic does not say how large a strict schema may be, and refuses parameters such as
 * `$filter`. Calls keep their form, and the tool's own schema checks them.
 */
import * as Predicate from "effect/Predicate"
import * as Struct from "effect/Struct"
import { AiTool, type AiTools, type Toolkit } from "../../effectAi.ts"
import { defersLoading, offer, type Offered } from "../ai.ts"
import { described, mapSchemas } from "../schemas/schemas.ts"

const validKey = /^[\w.-]{1,64}$/

const withValidKeys = (schema: { readonly [key: string]: unknown }): object => {
  const { description, properties, required } = schema
  if (!Predicate.isObject(properties)) return schema
  const odd = Object.keys(properties).filter((key) => !validKey.test(key))
  if (odd.length === 0) return schema
  const needed = Array.isArray(required) ? (required as ReadonlyArray<string>) : []
  const further = { properties: Struct.pick(properties, odd), required: needed.filter((key) => odd.includes(key)) }
  const text = `The parameters have these further properties: ${JSON.stringify(further)}`
  return {
    ...Struct.omit(schema, ["additionalProperties"]),
    description: typeof description === "string" ? `${description} ${text}` : text,
    properties: Struct.omit(properties, odd),
    required: needed.filter((key) => !odd.includes(key))
  }
}

type Tools = Toolkit.WithHandler<AiTools>

const mapOffered = ({ tools }: Tools, change: (tool: Offered) => Partial<Offered>): Tools => {
  const all = Object.values(tools)
  const offered = all.filter(AiTool.isDynamic).map((tool): Offered => ({
    name: tool.name,
    description: AiTool.getDescription(tool) ?? "",
    schema: tool.jsonSchema ?? {},
    isStrict: AiTool.getStrictMode(tool) === true,
    isDeferred: defersLoading(tool)
  }))
  return offer(
    offered.map((tool) => ({ ...tool, ...change(tool) })),
    all.filter((tool) => !AiTool.isDynamic(tool))
  )
}

export const loosened = (tools: Tools): Tools =>
  mapOffered(tools, ({ schema }) => ({ schema: withValidKeys({ ...schema }), isStrict: false }))

/** llama.cpp refuses a pattern that lacks `^` or `$`, and other servers know only a part of the syntax. */
export const withoutPatterns = (tools: Tools): Tools =>
  mapOffered(tools, ({ schema }) => ({
    schema: mapSchemas(schema, ({ pattern, ...rest }) =>
      pattern === undefined ? rest : described(rest, `(pattern: ${JSON.stringify(pattern)})`)
    ) as object
  }))

/** `moved` has the descriptions that are longer than `most` characters, for the instructions. */
export const withShortDescriptions = (
  tools: Tools,
  most: number
): { readonly short: Tools; readonly moved: ReadonlyArray<string> } => {
  const moved: Array<string> = []
  const short = mapOffered(tools, ({ description, name }) => {
    if (description.length <= most) return {}
    moved.push(`The tool ${name}: ${description}`)
    return { description: "The instructions describe this tool." }
  })
  return { short, moved }
}
