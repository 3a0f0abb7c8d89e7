/**
 * Decides whether strict mode would change what a call means. A schema is *lossless* if a model can write every valid
 * value in its strict form, and `read.ts` returns that value.
 */
import { isRecord } from "../../data/json/json.ts"
import { allowsNull, listAlternatives, listLeaves, type ResolveRef } from "./read.ts"
import { type JsonSchema, structuralKeywords } from "./write.ts"

/** The keywords that allow keys which `properties` does not name. Without them, we take an object to be closed. */
const openingKeywords = ["additionalProperties", "unevaluatedProperties"]
/** The keywords whose schemas may name further properties. */
const conditionalKeywords = ["if", "dependentSchemas", "dependencies"]

const propertiesOf = ({ properties }: JsonSchema): JsonSchema => (isRecord(properties) ? properties : {})
const listRequired = ({ required }: JsonSchema): ReadonlyArray<unknown> => (Array.isArray(required) ? required : [])

/** Whether a valid value may have a key that the strict form lacks. */
const allowsUnnamedKeys = (schema: JsonSchema): boolean =>
  openingKeywords.some((keyword) => schema[keyword] !== undefined && schema[keyword] !== false) ||
  conditionalKeywords.some((keyword) => keyword in schema) ||
  listRequired(schema).some((key) => !Object.hasOwn(propertiesOf(schema), String(key)))

const extendsReference = (schema: JsonSchema): boolean =>
  "$ref" in schema && structuralKeywords.some((keyword) => !["$ref", "type"].includes(keyword) && keyword in schema)

/** In such a property, `null` would stand both for itself and for an absent key. */
const hasOptionalNullable = (schema: JsonSchema, resolveRef: ResolveRef): boolean =>
  Object.entries(propertiesOf(schema)).some(
    ([key, property]) => !listRequired(schema).includes(key) && allowsNull(property, resolveRef)
  )

/** The values of a required property, or `undefined` unless they are a fixed list without `null`. */
const listTagValues = (object: JsonSchema, key: string, resolveRef: ResolveRef): ReadonlyArray<unknown> | undefined => {
  const values = listLeaves(propertiesOf(object)[key], resolveRef).flatMap((leaf): ReadonlyArray<unknown> =>
    Array.isArray(leaf.enum) ? leaf.enum : [leaf.const]
  )
  const isTag = listRequired(object).includes(key) && values.length > 0 && values.every((value) => value != null)
  return isTag ? values : undefined
}

/**
 * Whether a `null` written under one alternative of a union could be read under another: no tag tells the two apart,
 * and they share a key that only one of them requires.
 */
const isAmbiguous = (union: JsonSchema, resolveRef: ResolveRef): boolean => {
  // a recursive schema leads to the same pair again
  const compared = new Map<JsonSchema, Set<JsonSchema>>()
  const anyDisagree = (first: unknown, second: unknown): boolean => {
    const others = listAlternatives(second, resolveRef)
    return listAlternatives(first, resolveRef).some((one) => others.some((other) => disagree(one, other)))
  }
  const disagree = (one: JsonSchema, other: JsonSchema): boolean => {
    const partners = compared.get(one) ?? new Set()
    if (one === other || partners.has(other)) return false
    compared.set(one, partners.add(other))
    const sharedKeys = Object.keys(propertiesOf(one)).filter((key) => Object.hasOwn(propertiesOf(other), key))
    const tellsApart = (key: string): boolean => {
      const values = listTagValues(one, key, resolveRef)
      const otherValues = listTagValues(other, key, resolveRef)
      return values !== undefined && otherValues !== undefined && !values.some((value) => otherValues.includes(value))
    }
    const disagreeAbout = (key: string): boolean =>
      listRequired(one).includes(key) !== listRequired(other).includes(key) ||
      anyDisagree(propertiesOf(one)[key], propertiesOf(other)[key])
    return anyDisagree(one.items, other.items) || (!sharedKeys.some(tellsApart) && sharedKeys.some(disagreeAbout))
  }
  return anyDisagree(union, union)
}

/** Checks a schema that has a strict form, but not the definitions to which it refers. */
export const isLossless = (schema: unknown, resolveRef: ResolveRef): boolean => {
  if (!isRecord(schema)) return true
  const members = [schema.anyOf, schema.oneOf, schema.allOf].flatMap((list) => (Array.isArray(list) ? list : []))
  return (
    schema.nullable !== true &&
    !allowsUnnamedKeys(schema) &&
    !extendsReference(schema) &&
    !hasOptionalNullable(schema, resolveRef) &&
    !(members.length > 1 && isAmbiguous(schema, resolveRef)) &&
    [...members, ...Object.values(propertiesOf(schema)), schema.items].every((inner) => isLossless(inner, resolveRef))
  )
}
