/** Reads JavaScript or TypeScript into the tree that ESLint's rules get, without a compiler. */
import { parse, type ParserPlugin } from "@babel/parser"
import type { TSESTree } from "@typescript-eslint/types"

const common: ReadonlyArray<ParserPlugin> = [
  ["estree", { classFeatures: true }],
  "typescript",
  "decoratorAutoAccessors",
  "deferredImportEvaluation"
]

const parseWith = (code: string, plugins: Array<ParserPlugin>): TSESTree.Program => {
  const options = { errorRecovery: true, attachComment: false, createImportExpressions: true, ranges: true, plugins }
  return parse(code, { ...options, sourceType: "module" }).program as unknown as TSESTree.Program
}

/** Babel fails at `export default @d abstract class`. No rule reads that keyword, and spaces keep every position. */
const blankAbstract = (code: string): string =>
  code.replaceAll(/\babstract(?= +class\b)/g, (word) => " ".repeat(word.length))

/** Throws only for code that has no tree. Lesser faults, such as a script that is no valid module, are not the audit's subject. */
export const parseFile = (code: string, file: string): TSESTree.Program => {
  const plugins: Array<ParserPlugin> = /\.[cm]?ts$/.test(file) ? [...common] : [...common, "jsx"]
  try {
    return parseWith(code, [...plugins, "decorators"])
  } catch {
    // TypeScript admits more decorators than the standard does, such as `@a!.b()`
    return parseWith(blankAbstract(code), [...plugins, "decorators-legacy"])
  }
}
