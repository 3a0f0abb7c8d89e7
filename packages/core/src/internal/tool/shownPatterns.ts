/**
 * Keeps a pattern in the JSON Schema that a model reads. Effect leaves it out unless its RegExp has the flag `u`, and the
 * model would have to guess the spelling. Pure.
 */
import * as Result from "effect/Result"
import * as AST from "effect/SchemaAST"

type Check = AST.Checks[number]

interface Pattern {
  readonly source: string
  readonly flags: string
}

/** The pattern of a check, if Effect would leave it out. */
const findHiddenPattern = ({ annotations }: Check): Pattern | undefined => {
  const representation = annotations?.representation
  if (representation?.id !== "effect/schema/isPattern") return undefined
  const pattern = representation.payload as unknown as Pattern
  return /^[dg]*uy?$/.test(pattern.flags) ? undefined : pattern
}

/** JSON Schema has no flags, and reads each pattern as with `u`, under which `\p{…}` and `\u{…}` mean something else. */
const fitsJsonSchema = ({ flags, source }: Pattern): boolean =>
  /^[dg]*$/.test(flags) && !/\\[pPu]\{/.test(source) && Result.isSuccess(Result.try(() => new RegExp(source, "u")))

const listFilters = (check: Check): ReadonlyArray<Check> =>
  check._tag === "FilterGroup" ? check.checks.flatMap(listFilters) : [check]

const exportPattern = (check: Check): Check => {
  if (check._tag === "FilterGroup") {
    const checks = AST.mapOrSame(check.checks, exportPattern) as AST.Checks
    return checks === check.checks ? check : new AST.FilterGroup(checks, check.annotations)
  }
  const pattern = findHiddenPattern(check)
  if (pattern === undefined || !fitsJsonSchema(pattern)) return check
  return check.annotate({ toJsonSchema: () => ({ pattern: pattern.source }) })
}

/** Returns the same node if it hides no pattern that JSON Schema can express. */
export const withExportedPatterns = (ast: AST.AST): AST.AST => {
  if (ast._tag !== "String" || ast.checks === undefined) return ast
  const checks = AST.mapOrSame(ast.checks, exportPattern) as AST.Checks
  return checks === ast.checks ? ast : new AST.String(ast.annotations, checks, ast.encoding, ast.context)
}

/** Words for the patterns that JSON Schema cannot express, such as one with the flag `i`. */
export const describeOtherPatterns = (ast: AST.AST): ReadonlyArray<string> =>
  (ast.checks ?? [])
    .flatMap(listFilters)
    .flatMap((check) => findHiddenPattern(check) ?? [])
    .filter((pattern) => !fitsJsonSchema(pattern))
    .map(({ flags, source }) => `must match /${source}/${flags}`)
