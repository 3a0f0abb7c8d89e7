// Counts what a user can import and configure, from the declarations that the build has written.
//
// - An export is a value or a type. `Fanout.run` counts once, however many paths lead to it.
// - An option field is a property of an object that an exported function or method accepts, at any depth. It counts
//   once for each declaration. Objects that the library makes, such as a plan or a report, have no option fields.
import fs from "node:fs"
import path from "node:path"
import ts from "typescript"

const listEntryFiles = ({ folder, manifest }) =>
  Object.entries(manifest.exports ?? {})
    .filter(([key, target]) => target?.types !== undefined && !key.includes("/internal/"))
    .flatMap(([, { types }]) => fs.globSync(path.resolve(folder, types)))

const fileOf = (node) => path.relative(".", node.getSourceFile().fileName)
const isOurs = (node) => !fileOf(node).includes("node_modules")

const followAlias = (checker, symbol) =>
  symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol

/** Returns the symbol of each export of one package. The same symbol under another name is another export. */
const listExports = (program, entryFiles) => {
  const checker = program.getTypeChecker()
  const namesBySymbol = new Map()
  const addExportsOf = (module) => {
    for (const alias of checker.getExportsOfModule(module)) {
      const symbol = followAlias(checker, alias)
      const fileOfModule = symbol.declarations?.find(ts.isSourceFile)
      if (fileOfModule === undefined) namesBySymbol.getOrInsert(symbol, new Set()).add(alias.name)
      else if (isOurs(fileOfModule)) addExportsOf(symbol)
    }
  }
  for (const file of entryFiles) {
    const module = checker.getSymbolAtLocation(program.getSourceFile(file))
    if (module !== undefined) addExportsOf(module)
  }
  return [...namesBySymbol].flatMap(([symbol, names]) => [...names].map(() => symbol))
}

const nameOfOptions =
  /(Options?|Settings|Config|Limits|Budget|Declaration|Definition|Spec|Entry|Fields|Hooks|Callbacks)\d?$/
const nameOfOutput = /^(.*Report|.*Event|Json|Snapshot|Question|.*Error|Reason|Outcome)$/

/** A named type holds options if its name says so, or if at least half of its fields are optional. */
const holdsOptions = (declaration) => {
  const members = declaration.members ?? declaration.type.members ?? []
  const optionalMembers = members.filter((member) => member.questionToken !== undefined)
  return nameOfOptions.test(declaration.name.text) || optionalMembers.length * 2 >= members.length
}

const isOutput = (declaration) => nameOfOutput.test(declaration.name.text) || fileOf(declaration).includes("/formats/")

const referencedNameOf = (node) => {
  if (ts.isTypeReferenceNode(node)) return node.typeName
  if (ts.isExpressionWithTypeArguments(node)) return node.expression
  return ts.isImportTypeNode(node) ? node.qualifier : undefined
}

/** Reads the syntax of the declarations and not their types, in which generics would multiply the fields. */
const countOptionFields = (checker, exports) => {
  const fields = new Set()
  const visitedDeclarations = new Set()

  const visitObject = (node) => {
    for (const member of node.members) {
      if (member.name === undefined || ts.isComputedPropertyName(member.name) || member.name.text === "_tag") continue
      fields.add(member)
      if (ts.isPropertySignature(member)) visitType(member.type)
    }
    for (const { types } of node.heritageClauses ?? []) for (const base of types) visitType(base, { isBase: true })
  }

  const visitDeclaration = (declaration, { isBase }) => {
    if (visitedDeclarations.has(declaration) || !isOurs(declaration)) return
    if (ts.isTypeParameterDeclaration(declaration)) {
      visitedDeclarations.add(declaration)
      return visitType(declaration.constraint)
    }
    const isInterface = ts.isInterfaceDeclaration(declaration)
    if (!isInterface && !ts.isTypeAliasDeclaration(declaration)) return
    if (isOutput(declaration) || !(isBase || holdsOptions(declaration))) return
    visitedDeclarations.add(declaration)
    visitType(isInterface ? declaration : declaration.type)
  }

  const visitType = (node, position = { isBase: false }) => {
    if (node === undefined || ts.isFunctionLike(node) || ts.isPropertySignature(node)) return
    if (ts.isTypeLiteralNode(node) || ts.isInterfaceDeclaration(node)) return visitObject(node)
    const name = referencedNameOf(node)
    const symbol = name && checker.getSymbolAtLocation(name)
    const declarations = symbol && followAlias(checker, symbol).declarations
    for (const declaration of declarations ?? []) visitDeclaration(declaration, position)
    ts.forEachChild(node, (child) => void visitType(child, position))
  }

  const visitParameters = (node) => {
    if (ts.isFunctionLike(node)) for (const parameter of node.parameters) visitType(parameter.type)
    if (!ts.isParameter(node)) ts.forEachChild(node, visitParameters)
  }

  for (const declaration of exports.flatMap((symbol) => symbol.declarations ?? []).filter(isOurs)) {
    const isOptions = ts.isInterfaceDeclaration(declaration) && nameOfOptions.test(declaration.name.text)
    if (isOptions) visitType(declaration)
    else visitParameters(declaration)
  }
  return fields.size
}

export const measurePublicApi = (workspaces) => {
  const entryFilesByPackage = workspaces.map(listEntryFiles)
  const program = ts.createProgram(entryFilesByPackage.flat(), { module: ts.ModuleKind.NodeNext, types: [] })
  const exports = entryFilesByPackage.flatMap((entryFiles) => listExports(program, entryFiles))
  return { exports: exports.length, optionFields: countOptionFields(program.getTypeChecker(), exports) }
}
