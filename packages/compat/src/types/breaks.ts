/**
 * Loads the recorded and the current declarations into one compiler, and lists what the current ones break.
 */
import { globSync } from "node:fs"
import { join } from "node:path"
import ts from "typescript"
import { here } from "../checkout.ts"
import { compareModules } from "./compare.ts"
import { entriesIn, released } from "./declarations.ts"
import { readDeclarations } from "./recorded.ts"

const options: ts.CompilerOptions = {
  strict: true,
  exactOptionalPropertyTypes: true,
  module: ts.ModuleKind.NodeNext,
  target: ts.ScriptTarget.ES2023,
  types: ["node"],
  typeRoots: [join(here, "node_modules/@types")]
}

/** `edit` changes the text of a current file, so that tests can try a break. */
export const typeBreaks = (
  version: string,
  edit: (file: string, text: string) => string = (_, text) => text
): ReadonlyArray<string> => {
  // each record pretends to be in its package, and so finds the `effect` of that package
  const records = new Map(
    [...readDeclarations(version)].map(([folder, text]) => [join(here, "packages", folder, "released.d.ts"), text])
  )
  const entries = [...records.values()].flatMap(entriesIn)
  const importer = join(here, "entries.mts")
  const imports = entries.flatMap((entry) => [released(entry), entry]).map((each) => `import {} from "${each}"\n`)
  const virtual = new Map([...records, [importer, imports.join("")]])

  const host = ts.createCompilerHost(options)
  host.jsDocParsingMode = ts.JSDocParsingMode.ParseNone
  host.readFile = (file) => {
    const text = virtual.get(file) ?? ts.sys.readFile(file)
    return text === undefined || virtual.has(file) ? text : edit(file, text)
  }
  // the adapters build against these declarations, so that nobody has to install their frameworks
  const frameworks = globSync(join(here, "packages/*/src/framework.d.ts"))
  const program = ts.createProgram([...virtual.keys(), ...frameworks], options, host)
  const checker = program.getTypeChecker()

  // a name that no longer resolves would become `any`, and hide every break below it
  const unresolved = [...records.keys()]
    .flatMap((file) => program.getSourceFile(file)!.statements)
    .flatMap((module) => ((module as ts.ModuleDeclaration).body as ts.ModuleBlock).statements)
    .filter(ts.isImportDeclaration)
    .filter(({ moduleSpecifier }) => checker.getSymbolAtLocation(moduleSpecifier) === undefined)
    .map(({ moduleSpecifier }) => `the record imports ${(moduleSpecifier as ts.StringLiteral).text}, which is missing`)

  const modules = program
    .getSourceFile(importer)!
    .statements.map((each) => checker.getSymbolAtLocation((each as ts.ImportDeclaration).moduleSpecifier))
  const pairs = entries.map((name, i) => ({ name, before: modules[2 * i]!, now: modules[2 * i + 1] }))
  return [...unresolved, ...compareModules(checker, pairs)]
}
