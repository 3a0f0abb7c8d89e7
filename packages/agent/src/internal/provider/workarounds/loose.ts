/**
 * Tools for a provider that has refused their schemas. Anthropic does not say how large a strict schema may be, and refuses parameters such as
 * `$filter`. Calls keep their form, and the tool's own schema checks them.
 */
import * as Predicate from "effect/Predicate"
import * as Struct from "effect/Struct"
import { AiTool, type AiTools, type Toolkit } from "../../effectAi.ts"
import { defersLoading, makeDescribingToolkit, type OfferedTool } from "../ai.ts"
import { appendDescription, mapSchemas } from "../schemas/schemas.ts"

const validKeyPattern = /^[\w.-]{1,64}$/

const withValidKeys = (schema: { readonly [key: string]: unknown }): object => {
  const { description, properties, required } = schema
  if (!Predicate.isObject(properties)) return schema
  const invalidKeys = Object.keys(properties).filter((key) => !validKeyPattern.test(key))
  if (invalidKeys.length === 0) return schema
  const requiredKeys = Array.isArray(required) ? (required as ReadonlyArray<string>) : []
  const movedToDescription = {
    properties: Struct.pick(properties, invalidKeys),
    required: requiredKeys.filter((key) => invalidKeys.includes(key))
  }
  const text = `The parameters have these further properties: ${JSON.stringify(movedToDescription)}`
  return {
    ...Struct.omit(schema, ["additionalProperties"]),
    description: typeof description === "string" ? `${description} ${text}` : text,
    properties: Struct.omit(properties, invalidKeys),
    required: requiredKeys.filter((key) => !invalidKeys.includes(key))
  }
}

type Tools = Toolkit.WithHandler<AiTools>

const mapOfferedTools = ({ tools }: Tools, change: (tool: OfferedTool) => Partial<OfferedTool>): Tools => {
  const allTools = Object.values(tools)
  const offered = allTools.filter(AiTool.isDynamic).map((tool): OfferedTool => ({
    name: tool.name,
    description: AiTool.getDescription(tool) ?? "",
    schema: tool.jsonSchema ?? {},
    isStrict: AiTool.getStrictMode(tool) === true,
    isDeferred: defersLoading(tool)
  }))
  return makeDescribingToolkit(
    offered.map((tool) => ({ ...tool, ...change(tool) })),
    allTools.filter((tool) => !AiTool.isDynamic(tool))
  )
}

export const withLooseSchemas = (tools: Tools): Tools =>
  mapOfferedTools(tools, ({ schema }) => ({ schema: withValidKeys({ ...schema }), isStrict: false }))

/** llama.cpp refuses a pattern that lacks `^` or `$`, and other servers know only a part of the syntax. */
export const withoutPatterns = (tools: Tools): Tools =>
  mapOfferedTools(tools, ({ schema }) => ({
    schema: mapSchemas(schema, ({ pattern, ...rest }) =>
      pattern === undefined ? rest : appendDescription(rest, `(pattern: ${JSON.stringify(pattern)})`)
    ) as object
  }))

/**
 * `movedDescriptions` has the descriptions that are longer than `maxChars`, which the caller adds to the instructions.
 */
export const withShortDescriptions = (
  tools: Tools,
  maxChars: number
): { readonly shortenedTools: Tools; readonly movedDescriptions: ReadonlyArray<string> } => {
  const movedDescriptions: Array<string> = []
  const shortenedTools = mapOfferedTools(tools, ({ description, name }) => {
    if (description.length <= maxChars) return {}
    movedDescriptions.push(`The tool ${name}: ${description}`)
    return { description: "The instructions describe this tool." }
  })
  return { shortenedTools, movedDescriptions }
}
