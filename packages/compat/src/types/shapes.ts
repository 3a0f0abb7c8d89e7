/**
 * Questions about single types, for which the compiler has no direct call.
 */
import ts from "typescript"
import { released } from "./declarations.ts"

const { SymbolFlags, TypeFlags } = ts

const has = (type: ts.Type, flags: ts.TypeFlags): boolean => (type.flags & flags) !== 0

/** Accepts everything, or depends on a type parameter: we cannot compare it. */
export const isOpen = (type: ts.Type): boolean =>
  has(type, TypeFlags.Any | TypeFlags.InstantiableNonPrimitive | TypeFlags.Index)

export const isAny = (type: ts.Type): boolean => has(type, TypeFlags.Any)

export const isArray = (type: ts.Type, name: "Array" | "ReadonlyArray"): boolean => type.getSymbol()?.name === name

export const isUnknown = (type: ts.Type): boolean => has(type, TypeFlags.Unknown)

export const isNullish = (type: ts.Type): boolean => has(type, TypeFlags.Null | TypeFlags.Undefined)

export const isObject = (type: ts.Type): boolean =>
  type.isIntersection()
    ? type.types.some(isObject) && type.types.every((part) => isObject(part) || isOpen(part))
    : has(type, TypeFlags.Object)

export const isOptional = ({ flags }: ts.Symbol): boolean => (flags & SymbolFlags.Optional) !== 0

export const membersOf = (type: ts.Type): ReadonlyArray<ts.Type> =>
  type.isUnion() ? type.types : has(type, TypeFlags.Never) ? [] : [type]

const kinds: ReadonlyArray<ts.TypeFlags> = [
  TypeFlags.StringLike,
  TypeFlags.NumberLike,
  TypeFlags.BooleanLike,
  TypeFlags.BigIntLike,
  TypeFlags.Null | TypeFlags.Undefined,
  TypeFlags.Object | TypeFlags.NonPrimitive
]

/** Whether a union has gained a kind of value, as `string | number` has over `string`. A further literal or object is none. */
export const hasNewKind = (old: ReadonlyArray<ts.Type>, current: ReadonlyArray<ts.Type>): boolean => {
  const isOf = (kind: ts.TypeFlags) => (type: ts.Type) =>
    type.isIntersection() ? type.types.some((part) => has(part, kind)) : has(type, kind)
  if (old.length === 0 || old.some((each) => isOpen(each) || has(each, TypeFlags.Void))) return false
  return kinds.some((kind) => current.some(isOf(kind)) && !old.some(isOf(kind)))
}

/** Declared by a library or by the language. */
export const isForeign = (symbol: ts.Symbol | undefined): boolean =>
  symbol?.declarations?.every((each) => each.getSourceFile().fileName.includes("/node_modules/")) === true

/** A class or interface of a library, such as `Effect` or `Array`. Mapped types such as `Partial` hold our own fields. */
export const isForeignClass = (type: ts.Type): boolean => {
  const symbol = type.getSymbol()
  return isForeign(symbol) && (symbol!.flags & (SymbolFlags.Class | SymbolFlags.Interface)) !== 0
}

export const nameOf = (type: ts.Type): string | undefined => {
  const symbol = type.aliasSymbol ?? type.getSymbol()
  return symbol === undefined || symbol.name.startsWith("__") || isForeign(symbol) ? undefined : symbol.name
}

/** Names a recorded type by its declaration: `@toolscope/core/Log: Opened`. */
export const placeOf = (type: ts.Type): string | undefined => {
  const name = nameOf(type)
  const module = ts.findAncestor((type.aliasSymbol ?? type.getSymbol())?.declarations?.[0], ts.isModuleDeclaration)
  return name === undefined || module === undefined
    ? undefined
    : `${module.name.text.replace(released(""), "")}: ${name}`
}

/** For `Plan<string>`, the generic `Plan`. */
export const genericOf = (type: ts.Type): ts.Type | undefined => {
  const { target } = type as Partial<ts.TypeReference>
  const isReference =
    has(type, TypeFlags.Object) && ((type as ts.ObjectType).objectFlags & ts.ObjectFlags.Reference) !== 0
  return isReference && target !== type ? target : undefined
}

/** Leaves out private members and brands, which no program can name. */
export const fieldsOf = (checker: ts.TypeChecker, type: ts.Type): ReadonlyArray<ts.Symbol> =>
  checker.getPropertiesOfType(type).filter(({ name, valueDeclaration }) => {
    const modifiers = valueDeclaration === undefined ? 0 : ts.getCombinedModifierFlags(valueDeclaration)
    return !/^(__@|~|#|prototype$)/.test(name) && (modifiers & ts.ModifierFlags.NonPublicAccessibilityModifier) === 0
  })

/** The literal that tells a member of a union from the others. */
export const tagOf = (checker: ts.TypeChecker, type: ts.Type): string | undefined =>
  ["_tag", "type", "status", "kind"]
    .flatMap((name) => checker.getPropertyOfType(type, name) ?? [])
    .map((field) => checker.getTypeOfSymbol(field))
    .find((tag) => tag.isStringLiteral())?.value

export const requiredParameters = (checker: ts.TypeChecker, { parameters }: ts.Signature): number =>
  parameters.filter(({ valueDeclaration: each }) => {
    return (
      each !== undefined &&
      ts.isParameter(each) &&
      each.dotDotDotToken === undefined &&
      !checker.isOptionalParameter(each)
    )
  }).length

/** How many type arguments a program must write, and how many it may. */
type Arity = readonly [least: number, most: number]

const arityIn = (declarations: ReadonlyArray<ts.Node | undefined>): Arity => {
  const all = declarations.flatMap(
    (each) => (each as Partial<ts.InterfaceDeclaration> | undefined)?.typeParameters ?? []
  )
  return [all.filter((each) => each.default === undefined).length, all.length]
}

export const arityOf = ({ declarations = [] }: ts.Symbol): Arity => arityIn(declarations)

export const signatureArityOf = ({ declaration }: ts.Signature): Arity => arityIn([declaration])
