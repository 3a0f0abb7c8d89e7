/**
 * A syntax tree that answers two questions: what surrounds a node, and what does a name stand for?
 *
 * Works with the trees of ESLint and of typescript-eslint. Uses no type information and no other file.
 */
import type { TSESTree } from "@typescript-eslint/types"

export type Node = TSESTree.Node
export type Call = TSESTree.CallExpression
export type Func = TSESTree.FunctionDeclaration | TSESTree.FunctionExpression | TSESTree.ArrowFunctionExpression

/** `import { name } from "from"`. The name is `*` for a whole module. */
interface Import {
  readonly from: string
  readonly name: string
}

interface Binding {
  /** The function, class or initial value that a name was declared with. */
  readonly value?: Node
  readonly import?: Import
  readonly isParameter?: true
}

export interface Source {
  readonly nodes: ReadonlyArray<Node>
  /** A node and everything in it. */
  readonly within: (node: Node) => ReadonlyArray<Node>
  readonly text: string
  /** The modules that the file imports. */
  readonly modules: ReadonlySet<string>
  readonly parentOf: (node: Node) => Node | undefined
  readonly bindingOf: (name: string, at: Node) => Binding | undefined
}

const sources = new WeakMap<TSESTree.Program, Source>()

/** All rules share the source of a tree. */
export const sourceOf = (program: TSESTree.Program, text: string): Source => {
  const known = sources.get(program)
  if (known !== undefined) return known
  const source = read(program, text)
  sources.set(program, source)
  return source
}

const notSyntax = new Set(["parent", "loc", "range", "tokens", "comments"])

const isNode = (value: unknown): value is Node =>
  typeof value === "object" && value !== null && typeof (value as { readonly type?: unknown }).type === "string"

/** Calls `visit` for each child. Runs for every node of every file, so it creates nothing. */
const eachChild = (node: Node, visit: (child: Node) => void): void => {
  for (const key in node) {
    if (notSyntax.has(key)) continue
    const value: unknown = node[key as keyof Node]
    if (typeof value !== "object" || value === null) continue
    if (!Array.isArray(value)) {
      if (isNode(value)) visit(value)
    } else for (const each of value) if (isNode(each)) visit(each)
  }
}

const read = (program: TSESTree.Program, text: string): Source => {
  const nodes: Array<Node> = []
  const spans = new Map<Node, readonly [start: number, end: number]>()
  const parents = new Map<Node, Node>()
  const scopes = new Map<Node, Map<string, Binding>>([[program, new Map()]])
  const modules = new Set<string>()
  const declare = (scope: Node, name: string, binding: Binding) => {
    scopes.get(scope)!.set(name, binding)
  }
  const visit = (node: Node, scope: Node): void => {
    const start = nodes.push(node) - 1
    if (node.type === "FunctionDeclaration" && node.id !== null) declare(scope, node.id.name, { value: node })
    if (node.type === "ClassDeclaration" && node.id !== null) declare(scope, node.id.name, { value: node })
    const inner = isFunction(node) ? node : scope
    if (isFunction(node)) {
      scopes.set(node, new Map())
      for (const name of node.params.flatMap(namesIn)) declare(node, name, { isParameter: true })
    }
    if (node.type === "VariableDeclarator") {
      for (const [name, binding] of declared(node)) declare(scope, name, binding)
    }
    const module = required(node)
    if (module !== undefined) modules.add(module)
    if (node.type === "ImportDeclaration") {
      modules.add(node.source.value)
      for (const each of node.specifiers) {
        declare(scope, each.local.name, { import: { from: node.source.value, name: importedName(each) } })
      }
    }
    eachChild(node, (child) => {
      parents.set(child, node)
      visit(child, inner)
    })
    spans.set(node, [start, nodes.length])
  }
  visit(program, program)

  return {
    nodes,
    text,
    modules,
    within: (node) => nodes.slice(...(spans.get(node) ?? [0, 0])),
    parentOf: (node) => parents.get(node),
    bindingOf: (name, at) => {
      for (let node: Node | undefined = at; node !== undefined; node = parents.get(node)) {
        const binding = scopes.get(node)?.get(name)
        if (binding !== undefined) return binding
      }
      return undefined
    }
  }
}

const importedName = (specifier: TSESTree.ImportClause): string => {
  if (specifier.type !== "ImportSpecifier") return specifier.type === "ImportDefaultSpecifier" ? "default" : "*"
  const { imported } = specifier
  return imported.type === "Identifier" ? imported.name : imported.value
}

const declared = ({ id, init }: TSESTree.VariableDeclarator): ReadonlyArray<readonly [string, Binding]> => {
  const from = init === null ? undefined : required(init)
  if (id.type === "Identifier") {
    if (from !== undefined) return [[id.name, { import: { from, name: "*" } }]]
    return [[id.name, init === null ? {} : { value: init }]]
  }
  if (from === undefined || id.type !== "ObjectPattern") return namesIn(id).map((name) => [name, {}])
  return id.properties.flatMap((each) =>
    each.type === "Property" && each.value.type === "Identifier" && each.key.type === "Identifier"
      ? [[each.value.name, { import: { from, name: each.key.name } }] as const]
      : []
  )
}

/** The module that `require` or a dynamic `import` loads, also inside the helper of a bundler. */
const required = (node: Node): string | undefined => {
  if (node.type === "AwaitExpression") return required(node.argument)
  const [source] =
    node.type === "ImportExpression" ? [node.source] : node.type === "CallExpression" ? node.arguments : []
  if (node.type === "CallExpression" && node.callee.type === "Identifier") {
    if (/^__(toESM|importStar|importDefault)$/.test(node.callee.name) && source !== undefined) return required(source)
    if (node.callee.name !== "require") return undefined
  } else if (node.type !== "ImportExpression") return undefined
  return source?.type === "Literal" && typeof source.value === "string" ? source.value : undefined
}

/** The names that a parameter or a pattern declares. */
export const namesIn = (pattern: Node): ReadonlyArray<string> => {
  switch (pattern.type) {
    case "Identifier":
      return [pattern.name]
    case "AssignmentPattern":
      return namesIn(pattern.left)
    case "RestElement":
      return namesIn(pattern.argument)
    case "ArrayPattern":
      return pattern.elements.flatMap((each) => (each === null ? [] : namesIn(each)))
    case "ObjectPattern":
      return pattern.properties.flatMap((each) => namesIn(each.type === "Property" ? each.value : each.argument))
    case "TSParameterProperty":
      return namesIn(pattern.parameter)
    default:
      return []
  }
}

export const isFunction = (node: Node | undefined): node is Func =>
  node?.type === "FunctionDeclaration" ||
  node?.type === "FunctionExpression" ||
  node?.type === "ArrowFunctionExpression"

/** Removes what does not change a value: types, `await`, optional chains, `(0, f)`. */
export const unwrap = (node: Node): Node => {
  switch (node.type) {
    case "ChainExpression":
    case "TSAsExpression":
    case "TSNonNullExpression":
    case "TSSatisfiesExpression":
      return unwrap(node.expression)
    case "AwaitExpression":
      return unwrap(node.argument)
    case "SequenceExpression":
      return unwrap(node.expressions.at(-1)!)
    default:
      return node
  }
}

/** `a.b.c` as `["a", "b", "c"]`. Parts that are not names are empty. */
export const pathOf = (expression: Node): ReadonlyArray<string> => {
  const node = unwrap(expression)
  if (node.type === "Identifier") return [node.name]
  if (node.type === "ThisExpression") return ["this"]
  if (node.type !== "MemberExpression") return [""]
  const { computed, object, property } = node
  if (!computed) return [...pathOf(object), property.name]
  const name = property.type === "Literal" && typeof property.value === "string" ? property.value : ""
  return [...pathOf(object), name]
}

/** The last name of a callee: `get` for `api.users.get`. */
export const lastName = (callee: Node): string => pathOf(callee).at(-1)!

export interface Api {
  /** The name by which the module exports it, such as `Effect.gen`. */
  readonly name: string
  /** The module, if the file imports it. */
  readonly from: string | undefined
}

const apis = new WeakMap<Node, Api>()

/** Looks through imports: `E.gen` of `import * as E from "effect/Effect"` is `Effect.gen`. */
export const apiOf = (source: Source, callee: Node): Api => {
  const known = apis.get(callee)
  if (known !== undefined) return known
  const api = findApi(source, callee)
  apis.set(callee, api)
  return api
}

/** Modules whose default export is a function that sends requests, with its usual name. */
const clients: ReadonlyMap<string, string> = new Map([
  ["axios", "axios"],
  ["got", "got"],
  ["ky", "ky"],
  ["superagent", "superagent"],
  ["node-fetch", "fetch"],
  ["cross-fetch", "fetch"]
])

const findApi = (source: Source, callee: Node): Api => {
  const [first = "", ...rest] = pathOf(callee)
  const found = first === "" ? undefined : source.bindingOf(first, callee)
  if (found?.import === undefined) return { name: [first, ...rest].join("."), from: undefined }
  const { from, name } = found.import
  const whole = /\/([A-Z]\w*)$/.exec(from)?.[1]
  const usual = clients.get(from) ?? whole
  const start = name !== "*" && name !== "default" ? [name] : usual === undefined ? [] : [usual]
  return { name: [...start, ...rest].join(".") || "default", from }
}

/**
 * Does the code declare the value only after the name was used? Then the name means something else, such as the parameter in `var list =
 * list.filter(…)`. Following it would never end.
 */
const isLater = (source: Source, value: Node, name: Node): boolean =>
  !isFunction(value) && value.range[1] > name.range[0] && functionOf(source, value) === functionOf(source, name)

/** Resolves an expression within this file: a name to its declared value, `this.x` to the method. */
export const valueOf = (source: Source, expression: Node): Node => {
  const node = unwrap(expression)
  if (node.type === "Identifier") {
    const value = source.bindingOf(node.name, node)?.value
    return value === undefined || isLater(source, value, node) ? node : unwrap(value)
  }
  const [first, name, more] = pathOf(node)
  if (first !== "this" || name === undefined || more !== undefined) return node
  const body = around(source, node, (each) => each.type === "ClassBody")
  const members = body?.type === "ClassBody" ? body.body : []
  for (const member of members) {
    if (member.type !== "MethodDefinition" && member.type !== "PropertyDefinition") continue
    if (member.key.type !== "Identifier" || member.key.name !== name || member.value === null) continue
    return isLater(source, member.value, node) ? node : member.value
  }
  return node
}

/** The nearest node around this one that matches. */
export const around = (source: Source, node: Node, matches: (each: Node) => boolean): Node | undefined => {
  let each = source.parentOf(node)
  while (each !== undefined && !matches(each)) each = source.parentOf(each)
  return each
}

/** The function whose body has this node. */
export const functionOf = (source: Source, node: Node): Func | undefined => {
  const found = around(source, node, isFunction)
  return isFunction(found) ? found : undefined
}

export const isInside = (node: Node, outer: Node): boolean =>
  node.range[0] >= outer.range[0] && node.range[1] <= outer.range[1]

export const callsIn = (source: Source, node: Node): ReadonlyArray<Call> =>
  source.within(node).filter((each) => each.type === "CallExpression")

export const textOf = (source: Source, node: Node): string => source.text.slice(...node.range)

/** The names and texts in a node, without its comments. */
export const wordsIn = (source: Source, node: Node): ReadonlyArray<string> =>
  source
    .within(node)
    .flatMap((each) =>
      each.type === "Identifier" || each.type === "PrivateIdentifier" ? each.name : (stringOf(each) ?? [])
    )

/** Whether the node makes a function with `Effect.fn(…)`, `Effect.fn("name")(…)` or `Effect.fnUntraced(…)`. */
export const isEffectFn = (source: Source, node: Call): boolean => {
  const maker = node.callee.type === "CallExpression" ? node.callee.callee : node.callee
  return /^Effect\.fn(Untraced)?$/.test(apiOf(source, maker).name)
}

/** The value of a property in an object literal, or the method of that name. */
export const propertyOf = (object: Node | undefined, name: string): Node | undefined => {
  if (object?.type !== "ObjectExpression") return undefined
  const found = object.properties.find(
    (each) =>
      each.type === "Property" &&
      ((each.key.type === "Identifier" && each.key.name === name) ||
        (each.key.type === "Literal" && each.key.value === name))
  )
  return found?.type === "Property" ? found.value : undefined
}

export const stringOf = (node: Node | undefined): string | undefined => {
  if (node?.type === "Literal" && typeof node.value === "string") return node.value
  if (node?.type === "TemplateLiteral") return node.quasis.map(({ value }) => value.raw).join("?")
  return undefined
}
