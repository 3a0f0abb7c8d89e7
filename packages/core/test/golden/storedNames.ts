/**
 * Lists the kinds and fields that files of frozen types declare, and finds them in stored data.
 *
 * A name is a path from the nearest named type, such as `Tick.seq`, `Event(ended)` or `Event(ended).shortage`. Data is
 * walked along its type, so a field counts only in its own place and kind.
 *
 * The files are parsed, not compiled. They may use interfaces, `extends`, aliases without parameters, unions, literals,
 * tuples, `ReadonlyArray` and `Record`. Type names must be unique across the files.
 */
import { parse } from "@babel/parser"
import { globSync, readFileSync } from "node:fs"

type Statement = ReturnType<typeof parse>["program"]["body"][number]
type Interface = Extract<Statement, { type: "TSInterfaceDeclaration" }>
type Alias = Extract<Statement, { type: "TSTypeAliasDeclaration" }>
type Syntax = Alias["typeAnnotation"]
type Fields = ReadonlyMap<string, Syntax>

/** One alternative of a type that can hold names. */
type Shape =
  | { readonly is: "list" | "dictionary"; readonly path: string; readonly item: Syntax }
  | { readonly is: "tuple"; readonly path: string; readonly items: ReadonlyArray<Syntax> }
  | { readonly is: "object"; readonly path: string; readonly fields: Fields; readonly kind?: readonly [string, string] }

/** The same as `KindKey` in `src/internal/log/stored/shape.ts`. */
const kindKeys = ["type", "_tag", "kind", "is", "of", "role"]

const nameOf = (node: { readonly type: string; readonly name?: unknown; readonly value?: unknown }): string =>
  String(node.name ?? node.value)

const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value)

export class StoredNames {
  private readonly types = new Map<string, Interface | Alias>()
  private readonly shapesByName = new Map<string, ReadonlyArray<Shape>>()
  private readonly found = new Set<string>()
  /** Kinds and fields that the data has, and its type lacks. */
  readonly undeclared = new Set<string>()

  constructor(files: ReadonlyArray<URL>) {
    for (const file of files)
      for (const statement of parse(readFileSync(file, "utf8"), { sourceType: "module", plugins: ["typescript"] })
        .program.body) {
        const node = statement.type === "ExportNamedDeclaration" ? statement.declaration : statement
        if (node?.type !== "TSInterfaceDeclaration" && node?.type !== "TSTypeAliasDeclaration") continue
        if (this.types.has(node.id.name)) throw new Error(`two frozen types are named ${node.id.name}`)
        this.types.set(node.id.name, node)
      }
  }

  /** Notes the names in values of this frozen type. */
  find(type: string, values: Iterable<unknown>): void {
    for (const value of values) this.visit(this.resolve(type), value, type)
  }

  /** The names that these frozen types, and the types inside them, declare. */
  listDeclared(types: ReadonlyArray<string>): ReadonlyArray<string> {
    const names = new Set<string>()
    const seen = new Set<Shape>()
    const add = (shape: Shape): void => {
      if (seen.has(shape)) return
      seen.add(shape)
      if (shape.is !== "object") {
        const items = shape.is === "tuple" ? shape.items : [shape.item]
        return items.flatMap((item) => this.expand(item, `${shape.path}[]`)).forEach(add)
      }
      if (shape.kind !== undefined) names.add(shape.path)
      for (const [key, field] of shape.fields) {
        names.add(`${shape.path}.${key}`)
        this.expand(field, `${shape.path}.${key}`).forEach(add)
      }
    }
    types.flatMap((type) => this.resolve(type)).forEach(add)
    return [...names].toSorted()
  }

  /** The declared names that `find` has not seen. */
  listMissing(types: ReadonlyArray<string>): ReadonlyArray<string> {
    return this.listDeclared(types).filter((name) => !this.found.has(name))
  }

  /** The strings and numbers that the types spell out, such as `Over.acted = stuck`. */
  listValues(): ReadonlyArray<string> {
    const values = [...this.types].flatMap(([name, node]) =>
      node.type === "TSTypeAliasDeclaration"
        ? listValuesIn(node.typeAnnotation, name)
        : listValuesInFields(readFields(node.body.body), name)
    )
    return [...new Set(values)]
  }

  private visit(shapes: ReadonlyArray<Shape>, value: unknown, path: string): void {
    if (Array.isArray(value)) {
      for (const shape of shapes)
        for (const [i, item] of value.entries()) {
          const type = shape.is === "list" ? shape.item : shape.is === "tuple" ? shape.items[i] : undefined
          if (type !== undefined) this.visitAs(type, item, `${shape.path}[]`)
        }
      return
    }
    if (!isRecord(value)) return
    const dictionary = shapes.find((shape) => shape.is === "dictionary")
    if (dictionary?.is === "dictionary")
      return Object.values(value).forEach((item) => this.visitAs(dictionary.item, item, `${dictionary.path}[]`))
    const objects = shapes.filter((shape) => shape.is === "object")
    if (objects.length === 0) return
    const members = objects.filter(({ kind }) => kind === undefined || value[kind[0]] === kind[1])
    if (members.length === 0) return void this.undeclared.add(`${path}(${String(value[objects[0]!.kind![0]])})`)
    for (const [key, field] of Object.entries(value)) {
      const owners = members.filter(({ fields }) => fields.has(key))
      if (owners.length === 0) this.undeclared.add(`${members[0]!.path}.${key}`)
      for (const owner of owners) {
        this.found.add(owner.path).add(`${owner.path}.${key}`)
        this.visitAs(owner.fields.get(key)!, field, `${owner.path}.${key}`)
      }
    }
  }

  private visitAs(type: Syntax, value: unknown, path: string): void {
    if (typeof value === "object") this.visit(this.expand(type, path), value, path)
  }

  private lookUp(name: string): Interface | Alias {
    const node = this.types.get(name)
    if (node === undefined) throw new Error(`no frozen type is named ${name}`)
    return node
  }

  private resolve(name: string): ReadonlyArray<Shape> {
    let shapes = this.shapesByName.get(name)
    if (shapes === undefined) {
      const node = this.lookUp(name)
      const isAlias = node.type === "TSTypeAliasDeclaration"
      shapes = isAlias ? this.expand(node.typeAnnotation, name) : this.splitByKind(this.inheritFields(node), name)
      this.shapesByName.set(name, shapes)
    }
    return shapes
  }

  private expand(type: Syntax, path: string): ReadonlyArray<Shape> {
    if (type.type === "TSUnionType") return type.types.flatMap((member) => this.expand(member, path))
    if (type.type === "TSTypeOperator") return this.expand(type.typeAnnotation, path)
    if (type.type === "TSTypeLiteral") return this.splitByKind(readFields(type.members), path)
    if (type.type === "TSTupleType") {
      const items = type.elementTypes.map((item) => (item.type === "TSNamedTupleMember" ? item.elementType : item))
      return [{ is: "tuple", path, items }]
    }
    if (type.type === "TSTypeReference") {
      const name = nameOf(type.typeName)
      const item = type.typeArguments?.params.at(-1)
      if (item === undefined) return this.resolve(name)
      if (name === "ReadonlyArray") return [{ is: "list", path, item }]
      if (name === "Record") return [{ is: "dictionary", path, item }]
      if (name === "Readonly") return this.expand(item, path)
    }
    if (type.type === "TSLiteralType" || type.type.endsWith("Keyword")) return []
    throw new Error(`${path} uses ${type.type}, which a frozen type may not: write the type out`)
  }

  private inheritFields({ body, extends: parents }: Interface): Fields {
    const inherited = (parents ?? []).flatMap(({ expression }) => [
      ...this.inheritFields(this.lookUp(nameOf(expression)) as Interface)
    ])
    return new Map([...inherited, ...readFields(body.body)])
  }

  private splitByKind(fields: Fields, path: string): ReadonlyArray<Shape> {
    for (const key of kindKeys) {
      const kinds = fields.has(key) ? this.listLiterals(fields.get(key)!) : []
      if (kinds.length > 0)
        return kinds.map((kind) => ({ is: "object", path: `${path}(${kind})`, fields, kind: [key, kind] }))
    }
    return [{ is: "object", path, fields }]
  }

  private listLiterals(type: Syntax): ReadonlyArray<string> {
    if (type.type === "TSUnionType") return type.types.flatMap((member) => this.listLiterals(member))
    if (type.type === "TSLiteralType") return type.literal.type === "StringLiteral" ? [type.literal.value] : []
    const named = type.type === "TSTypeReference" ? this.types.get(nameOf(type.typeName)) : undefined
    return named?.type === "TSTypeAliasDeclaration" ? this.listLiterals(named.typeAnnotation) : []
  }
}

const readFields = (members: Interface["body"]["body"]): Fields =>
  new Map(
    members.map((member) => {
      if (member.type !== "TSPropertySignature") throw new Error(`a frozen type has ${member.type}: use Record`)
      return [nameOf(member.key), member.typeAnnotation!.typeAnnotation]
    })
  )

const listValuesInFields = (fields: Fields, path: string): ReadonlyArray<string> =>
  [...fields].flatMap(([key, field]) => listValuesIn(field, `${path}.${key}`))

const listValuesIn = (type: Syntax, path: string): ReadonlyArray<string> => {
  const listInAll = (types: ReadonlyArray<Syntax>) => types.flatMap((inner) => listValuesIn(inner, path))
  if (type.type === "TSUnionType") return listInAll(type.types)
  if (type.type === "TSTypeOperator") return listValuesIn(type.typeAnnotation, path)
  if (type.type === "TSTypeReference") return listInAll(type.typeArguments?.params ?? [])
  if (type.type === "TSTypeLiteral") return listValuesInFields(readFields(type.members), path)
  if (type.type === "TSTupleType")
    return listInAll(type.elementTypes.map((item) => (item.type === "TSNamedTupleMember" ? item.elementType : item)))
  if (type.type !== "TSLiteralType") return []
  const { literal } = type
  return literal.type === "StringLiteral" || literal.type === "NumericLiteral" ? [`${path} = ${literal.value}`] : []
}

/**
 * Compares the values that the frozen types spell out with the lists in `RELEASE/storedValues.json` below `golden`, and returns a
 * sentence for each difference. Many values are too rare for a fixture, so these lists notice a rename that has reached a frozen type.
 */
export const listChangedValues = (names: StoredNames, golden: URL): ReadonlyArray<string> => {
  const released = globSync("*/storedValues.json", { cwd: golden }).flatMap((file) => {
    const valuesByPath: Record<string, ReadonlyArray<string>> = JSON.parse(readFileSync(new URL(file, golden), "utf8"))
    return Object.entries(valuesByPath).flatMap(([path, values]) => values.map((value) => `${path} = ${value}`))
  })
  const declared = names.listValues()
  const lost = released.filter((value) => !declared.includes(value))
  const added = declared.filter((value) => !released.includes(value))
  return [
    ...lost.map((value) => `${value} is in stored logs, but its frozen type lacks it: undo the rename`),
    ...added.map((value) => `${value} is new: add it to storedValues.json in the golden folder of the next release`)
  ]
}
