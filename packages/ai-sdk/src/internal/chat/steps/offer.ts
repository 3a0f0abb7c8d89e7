/**
 * The tools of one request. The agent has listed them; the definitions of the AI SDK add whatever the agent does not know.
 */
import { asSchema, jsonSchema, type LanguageModel, type ToolSet } from "ai"
import { memoize } from "effect/Function"
import { isObject } from "effect/Predicate"

export type Model = Extract<LanguageModel, { readonly specificationVersion: "v4" }>
export type Request = Parameters<Model["doStream"]>[0]
export type Listed = NonNullable<Request["tools"]>[number]
type Definition = ToolSet[string]

const schemaOf = memoize((definition: Definition) => asSchema(definition.inputSchema))

const toolOf = (listed: Listed, definition: Definition | undefined): object => {
  if (definition?.type === "provider") return definition
  if (listed.type === "provider") return { ...listed, inputSchema: jsonSchema({}) }
  if (definition === undefined) return { ...listed, inputSchema: jsonSchema(listed.inputSchema) }
  const own = schemaOf(definition)
  // strict mode allows no optional parameter of ours
  const inputSchema =
    definition.strict === true
      ? own
      : jsonSchema(listed.inputSchema, { ...(own.validate && { validate: own.validate }) })
  return { ...listed, ...definition, description: listed.description, inputSchema }
}

export const toolSetOf = (listed: ReadonlyArray<Listed>, definitions: ReadonlyMap<string, Definition>): ToolSet =>
  Object.fromEntries(listed.map((one) => [one.name, toolOf(one, definitions.get(one.name))])) as ToolSet

const isOurs = ({ name }: Listed): boolean => name === "fanout" || name === "toolscope_read_more"

/** Our own tools stay as long as any other does. */
export const activeIn = (listed: ReadonlyArray<Listed>, names: ReadonlyArray<string>): ReadonlyArray<Listed> => {
  const kept = listed.filter((one) => isOurs(one) || names.includes(one.name))
  return kept.every(isOurs) ? [] : kept
}

/** A provider may define a tool whose input is plain text. The agent stores such an input as the `value` of an object. */
export const inputForProvider = (definition: Definition | undefined, input: unknown): unknown =>
  definition?.type === "provider" && isObject(input) && Object.keys(input).join() === "value" ? input["value"] : input

export const inputForAgent = (definition: Definition | undefined, text: string): string =>
  definition?.type === "provider" && text.startsWith('"') ? `{"value":${text}}` : text
