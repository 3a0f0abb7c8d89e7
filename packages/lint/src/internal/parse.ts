/** Reads JavaScript or TypeScript into the tree that ESLint's rules get, without a compiler. */
import { parse, type ParserPlugin } from "@babel/parser"
import type { TSESTree } from "@typescript-eslint/types"

const common: ReadonlyArray<ParserPlugin> = [
  ["estree", { classFeatures: true }],
  "typescript",
  "decorators",
  "decoratorAutoAccessors",
  "deferredImportEvaluation",
  "deprecatedImportAssert"
]

/** Throws only for code that has no tree. Lesser faults, such as a script that is no valid module, are not the audit's subject. */
export const parseFile = (code: string, file: string): TSESTree.Program => {
  const plugins: Array<ParserPlugin> = /\.[cm]?ts$/.test(file) ? [...common] : [...common, "jsx"]
  const options = { errorRecovery: true, attachComment: false, createImportExpressions: true, ranges: true, plugins }
  return parse(code, { ...options, sourceType: "module" }).program as unknown as TSESTree.Program
}
