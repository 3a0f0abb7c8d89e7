/**
 * Tools for a provider that has refused their schemas. Anthropic does not say how large a strict schema may be, and refuses parameters such as
 * `$filter`. Calls keep their form, and the tool's own schema checks them.
 */
import * as Predicate from "effect/Predicate"
import * as Struct from "effect/Struct"
import { AiTool, type AiTools, type Toolkit } from "../effectAi.ts"
import { offer } from "./ai.ts"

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

export const loosened = ({ tools }: Toolkit.WithHandler<AiTools>): Toolkit.WithHandler<AiTools> => {
  const all = Object.values(tools)
  const offered = all.filter(AiTool.isDynamic).map((tool) => ({
    name: tool.name,
    description: AiTool.getDescription(tool) ?? "",
    schema: withValidKeys(tool.jsonSchema ?? {}),
    isStrict: false
  }))
  return offer(
    offered,
    all.filter((tool) => !AiTool.isDynamic(tool))
  )
}
