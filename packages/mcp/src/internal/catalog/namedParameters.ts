/**
 * The parameters that a contract names: those of its `identity`, and the one that carries its `key`.
 */
import type { Contract } from "@toolscope/core"
import * as Struct from "effect/Struct"
import { cleaned } from "../text.ts"

interface InputSchema {
  readonly properties?: { readonly [name: string]: unknown } | undefined
  readonly required?: ReadonlyArray<string> | undefined
}

export const keyParameterOf = (contract: Contract.Contract): string | undefined =>
  contract.effect === "none" || contract.key === false ? undefined : contract.key

/** The schema that callers see. We fill the key in ourselves. */
export const withoutKey = <S extends InputSchema>(schema: S, contract: Contract.Contract): S => {
  const key = keyParameterOf(contract)
  if (key === undefined) return schema
  const { properties = {}, required } = schema
  return {
    ...schema,
    properties: Struct.omit(properties, [key]),
    ...(Array.isArray(required) && { required: required.filter((name) => name !== key) })
  }
}

export interface WrongName {
  readonly field: "identity" | "key"
  readonly message: string
}

export const wrongNames = (schema: InputSchema, contract: Contract.Contract): ReadonlyArray<WrongName> => {
  if (contract.effect === "none") return []
  const check = (field: WrongName["field"], names: ReadonlyArray<string>, { properties }: InputSchema) => {
    const known = Object.keys(properties ?? {})
    return names
      .filter((name) => !known.includes(name))
      .map((name) => {
        const has = cleaned(known.map((one) => JSON.stringify(one)).join(", "), 1_000) || "none"
        return { field, message: `${field} names ${JSON.stringify(name)}, which is no parameter: the tool has ${has}` }
      })
  }
  const { identity, key } = contract
  return [
    ...check("key", typeof key === "string" ? [key] : [], schema),
    ...check("identity", typeof identity === "object" ? identity : [], withoutKey(schema, contract))
  ]
}
