/**
 * Finds a misspelt tag in the `failure` of a contract. Its error would count as "may have happened", so each decline
 * would block its identity until an operator has checked it.
 *
 * A tag that resembles no error of the tool is accepted: several tools may share one contract, and a commit may fail
 * with an error that its tool does not declare.
 */
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { isRecord } from "../data/json/json.ts"
import { areNamesAlike } from "../data/options/unknownOptions.ts"

const listStringLiterals = (ast: SchemaAST.AST): ReadonlyArray<string> => {
  if (ast._tag === "Union") return ast.types.flatMap(listStringLiterals)
  return ast._tag === "Literal" && typeof ast.literal === "string" ? [ast.literal] : []
}

const listTags = (ast: SchemaAST.AST): ReadonlyArray<string> => {
  if (ast._tag === "Union") return ast.types.flatMap(listTags)
  // a class has its fields as its parameter
  if (ast._tag === "Declaration") return ast.typeParameters.flatMap(listTags)
  if (ast._tag !== "Objects") return []
  return ast.propertySignatures.flatMap(({ name, type }) => (name === "_tag" ? listStringLiterals(type) : []))
}

/** Also catches `Declined` for `CardDeclined`, or for `DeclinedError`. */
const resembles = (a: string, b: string): boolean =>
  areNamesAlike(a, b) || a.toLowerCase().includes(b.toLowerCase()) || b.toLowerCase().includes(a.toLowerCase())

/** `meanings` is the `failure` of the contract, and `schema` that of the tool. */
export const findFailureTagProblem = (meanings: unknown, schema: unknown): string | undefined => {
  if (!isRecord(meanings) || !Schema.isSchema(schema)) return undefined
  const declared = listTags(SchemaAST.toType(schema.ast))
  const withoutMeaning = declared.filter((tag) => !Object.hasOwn(meanings, tag))
  for (const tag of Object.keys(meanings).filter((tag) => !declared.includes(tag))) {
    const meant = withoutMeaning.find((candidate) => resembles(tag, candidate))
    if (meant !== undefined)
      return `the failure of its contract names "${tag}", which is no error of the tool: write "${meant}", or list both`
  }
  return undefined
}
