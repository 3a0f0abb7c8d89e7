/**
 * Effect writes `undefined` as `null`, so the JSON Schema of `Schema.optional(A)` equals that of an optional, nullable
 * key. Only the Effect schema tells them apart. A model that means `undefined` leaves the key out.
 */
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import * as AST from "effect/SchemaAST"
import * as SchemaTransformation from "effect/SchemaTransformation"
import { mapChildren } from "../descriptions.ts"

const withoutUndefinedCase = (union: AST.Union): AST.AST => {
  const { annotations, checks, context, options } = union
  const types = union.types
    .filter((type) => !AST.isUndefined(type))
    .map((type) => (AST.isUnion(type) && type.encoding === undefined ? withoutUndefinedCase(type) : type))
  const isSame = types.length === union.types.length && types.every((type, i) => type === union.types[i])
  if (isSame || types.length === 0) return union
  const isBare = annotations === undefined && checks === undefined && context?.annotations === undefined
  if (types.length > 1 || !isBare) return new AST.Union(types, options, annotations, checks, undefined, context)
  return context?.isOptional === true ? Schema.optionalKey(Schema.make<Schema.Top>(types[0]!)).ast : types[0]!
}

/** Turns each `Schema.optional` of a JSON codec into `Schema.optionalKey`. The result cannot decode. */
export const withOptionalKeys: (ast: AST.AST) => AST.AST = memoize((ast: AST.AST): AST.AST => {
  const encoded = ast.encoding?.at(-1)?.to
  if (encoded !== undefined) {
    const rewritten = withOptionalKeys(encoded)
    return rewritten === encoded ? ast : AST.decodeTo(rewritten, ast, SchemaTransformation.passthrough())
  }
  const rewritten = mapChildren(ast, withOptionalKeys)
  return AST.isUnion(rewritten) && AST.isOptional(rewritten) ? withoutUndefinedCase(rewritten) : rewritten
})
