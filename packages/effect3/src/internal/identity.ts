/**
 * Checks the names in an `identity` against a schema of Effect 3, whose Standard Schema has no JSON form.
 */
import { findIdentityProblem } from "@toolscope/promise/internal/shared/repeats"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"

const isStruct = (ast: SchemaAST.AST): ast is SchemaAST.TypeLiteral =>
  SchemaAST.isTypeLiteral(ast) && ast.indexSignatures.length === 0

/** An identity may name a field before or after a transformation. */
const describeFields = (parameters: unknown): object | undefined => {
  if (!Schema.isSchema(parameters)) return undefined
  const sides = [SchemaAST.encodedAST(parameters.ast), SchemaAST.typeAST(parameters.ast)]
  if (!sides.every(isStruct)) return undefined
  const fields = sides.flatMap(({ propertySignatures }) => propertySignatures)
  return { properties: Object.fromEntries(fields.map(({ name }) => [name, {}])) }
}

export const checkIdentity = (name: string, contract: unknown, parameters: unknown): void => {
  const wrong = findIdentityProblem(Object(contract).identity, () => describeFields(parameters))
  if (wrong !== undefined) throw new TypeError(`tool ${JSON.stringify(name)}: ${wrong}`)
}
