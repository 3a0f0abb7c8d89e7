/**
 * Compares released types with current ones. Additions pass. The *flow* of a value says what else is a break:
 *
 * | flow | break |
 * | --- | --- |
 * | both | an export, field, overload, parameter or member of a union is gone; an optional field is required |
 * | `in`: programs pass it to us | a new required field or parameter; a read-only array must now be mutable |
 * | `out`: programs read it | it may now be missing or `null`, has a wider type, or needs a new service |
 *
 * The compiler's own assignability cannot decide this, because it also rejects a new field of a report or a new reason of an error.
 */
import ts from "typescript"
import * as Shapes from "./shapes.ts"

type Flow = "in" | "out"
type Breaks = ReadonlyArray<string>

export interface Modules {
  readonly name: string
  readonly before: ts.Symbol
  readonly now: ts.Symbol | undefined
}

/** Only Toolscope makes these objects, and programs at most pass them back. So they may gain required fields. */
const madeByToolscope: ReadonlySet<string> = new Set([
  // what a handler or an undo receives
  ...[
    "Attempt",
    "CompositeContext",
    "Context",
    "Done",
    "ExecuteContext",
    "HandlerContext",
    "PromiseContext",
    "PromiseDone",
    "SessionContext"
  ],
  // what a constructor returns
  ...[
    "Agent",
    "Base",
    "Chats",
    "Gateway",
    "Middleware",
    "PromiseTool",
    "Service",
    "Session",
    "Tool",
    "ToolNode",
    "Toolscope",
    "ToolscopePlugin",
    "Turns"
  ],
  // results
  ...["Index", "State", "StoredSession", "Suspended", "SuspendedReport"]
])

/** Their third type argument lists the services that a program must provide. */
const needsServices = new Set(["Effect", "Layer", "Stream"])

/** Recursive generic types never end. */
const maxDepth = 40

const opposite = (flow: Flow): Flow => (flow === "in" ? "out" : "in")
const fewest = (choices: ReadonlyArray<Breaks>): Breaks => choices.reduce((a, b) => (b.length < a.length ? b : a))

export const compareModules = (checker: ts.TypeChecker, modules: ReadonlyArray<Modules>): Breaks => {
  // the first walk finds the types that programs pass to us
  const passed = new Set<string | undefined>()
  walk(checker, modules, passed, false)
  return [...new Set(walk(checker, modules, passed, true))]
}

const walk = (
  checker: ts.TypeChecker,
  modules: ReadonlyArray<Modules>,
  passedToUs: Set<string | undefined>,
  comparesNamedTypes: boolean
): Breaks => {
  const cache = () => new Map<ts.Type, Map<ts.Type, Breaks>>()
  const results = { in: cache(), out: cache(), back: cache() }
  const visited = new Set<ts.Symbol>()
  let depth = 0
  // inside a type that programs pass back to us. We may accept more there than we return
  let isPassedBack = false
  const show = (type: ts.Type) => checker.typeToString(type).slice(0, 80)
  const typeOf = (symbol: ts.Symbol) => checker.getTypeOfSymbol(symbol)

  const compare = (before: ts.Type, now: ts.Type, given: Flow, path: string): Breaks => {
    if (before === now || Shapes.isOpen(now) || depth > maxDepth) return []
    const [passed, taken] = given === "in" ? [before, now] : [now, before]
    const hasLostAny = Shapes.isAny(before) && Shapes.isUnknown(now) === (given === "out")
    if (hasLostAny || (Shapes.isArray(passed, "ReadonlyArray") && Shapes.isArray(taken, "Array")))
      return [`${path} was ${show(before)}, and is now ${show(now)}`]
    if (Shapes.isOpen(before)) return []
    if (given === "in" && !comparesNamedTypes) passedToUs.add(Shapes.placeOf(before))
    const flow = madeByToolscope.has(Shapes.nameOf(before) ?? "") ? "out" : given
    const wasPassedBack = isPassedBack
    isPassedBack ||= flow !== given
    const ofFlow = results[flow === "out" && isPassedBack ? "back" : flow]
    const known = ofFlow.get(before) ?? new Map<ts.Type, Breaks>()
    ofFlow.set(before, known)
    if (!known.has(now)) {
      // a type that refers to itself holds until shown otherwise
      known.set(now, [])
      depth++
      known.set(now, [...new Set(compareUnions(before, now, flow, Shapes.placeOf(before) ?? path))])
      depth--
    }
    isPassedBack = wasPassedBack
    return known.get(now)!
  }

  const compareUnions = (before: ts.Type, now: ts.Type, flow: Flow, path: string): Breaks => {
    if (Shapes.isUnknown(flow === "in" ? now : before)) return []
    const changed = [`${path} was ${show(before)}, and is now ${show(now)}`]
    if (Shapes.isUnknown(before) || Shapes.isUnknown(now)) return changed
    const [old, current] = [Shapes.membersOf(before), Shapes.membersOf(now)]
    if (current.some(Shapes.isOpen)) return []
    if (flow === "out" && !isPassedBack && Shapes.hasNewKind(old, current)) return changed
    if (Shapes.isObject(before) && Shapes.isObject(now)) return compareObjects(before, now, flow, path)
    return old.flatMap((member) => {
      if (Shapes.isOpen(member) || current.includes(member)) return []
      if (!Shapes.isObject(member)) return keeps(member, now, flow) ? [] : changed
      const tag = Shapes.tagOf(checker, member)
      const candidates = current.filter(
        (each) => Shapes.isObject(each) && (tag === undefined || [tag, undefined].includes(Shapes.tagOf(checker, each)))
      )
      if (candidates.length === 0) return [`${path} no longer includes ${show(member)}`]
      return fewest(candidates.map((each) => compare(member, each, flow, tag === undefined ? path : `${path}(${tag})`)))
    })
  }

  const keeps = (primitive: ts.Type, now: ts.Type, flow: Flow): boolean => {
    if ((primitive.flags & ts.TypeFlags.UniqueESSymbol) !== 0) return true
    if (Shapes.isNullish(primitive) && flow === "out") return true
    if (flow === "in")
      return (
        checker.isTypeAssignableTo(primitive, now) ||
        Shapes.membersOf(now).some((each) => each.flags === primitive.flags && Shapes.isNullish(each))
      )
    return (
      (primitive.flags & ts.TypeFlags.Void) !== 0 ||
      Shapes.membersOf(now).some((each) => checker.isTypeAssignableTo(each, primitive))
    )
  }

  const compareObjects = (before: ts.Type, now: ts.Type, flow: Flow, path: string): Breaks => {
    // a schema of Effect stands for its values
    const [value, valueNow] = [before, now].map((type) =>
      Shapes.isForeignClass(type) ? type.getProperty("Type") : undefined
    )
    if (value !== undefined && valueNow !== undefined) return compare(typeOf(value), typeOf(valueNow), flow, path)
    const [generic, genericNow] = [Shapes.genericOf(before), Shapes.genericOf(now)]
    if (
      generic !== undefined &&
      genericNow !== undefined &&
      generic.getSymbol()?.name === genericNow.getSymbol()?.name
    ) {
      const own =
        Shapes.isForeignClass(generic) || checker.isTupleType(before) ? [] : compare(generic, genericNow, flow, path)
      return [...own, ...compareArguments(before as ts.TypeReference, now as ts.TypeReference, flow, path)]
    }
    if (checker.isArrayType(before) && checker.isArrayType(now))
      return compareArguments(before as ts.TypeReference, now as ts.TypeReference, flow, path)
    const [item, itemNow] = [before.getStringIndexType(), now.getStringIndexType()]
    return [
      ...compareFields(before, now, flow, path),
      ...(item === undefined
        ? []
        : itemNow === undefined
          ? [`${path} no longer has any key`]
          : compare(item, itemNow, flow, `${path}[]`)),
      ...compareOverloads(before.getCallSignatures(), now.getCallSignatures(), flow, path),
      ...compareOverloads(before.getConstructSignatures(), now.getConstructSignatures(), flow, `new ${path}`)
    ]
  }

  const compareArguments = (before: ts.TypeReference, now: ts.TypeReference, flow: Flow, path: string): Breaks => {
    const current = checker.getTypeArguments(now)
    return checker.getTypeArguments(before).flatMap((argument, i) => {
      const argumentNow = current[i]
      if (argumentNow === undefined) return checker.isTupleType(before) ? [`${path}[${i}] is gone`] : []
      if (i !== 2 || !needsServices.has(before.getSymbol()?.name ?? ""))
        return compare(argument, argumentNow, flow, path)
      const services = (type: ts.Type) =>
        Shapes.membersOf(type)
          .filter((each) => !Shapes.isOpen(each))
          .map(show)
      const added = services(argumentNow).filter((service) => !services(argument).includes(service))
      return flow === "out" && !Shapes.isUnknown(argument) ? added.map((service) => `${path} now needs ${service}`) : []
    })
  }

  const compareFields = (before: ts.Type, now: ts.Type, flow: Flow, path: string): Breaks => {
    const old = Shapes.fieldsOf(checker, before)
    const current = new Map(Shapes.fieldsOf(checker, now).map((field) => [field.name, field]))
    const changed = old.flatMap((field) => {
      const [fieldNow, at] = [current.get(field.name), `${path}.${field.name}`]
      if (fieldNow === undefined) return [`${at} is gone`]
      if (Shapes.isForeign(field) && Shapes.isForeign(fieldNow) && field.name !== "Type") return []
      if (Shapes.isOptional(field) && !Shapes.isOptional(fieldNow)) return [`${at} is no longer optional`]
      return compare(typeOf(field), typeOf(fieldNow), flow, at)
    })
    const isNew = ({ name }: ts.Symbol) => !old.some((field) => field.name === name)
    const required =
      flow === "in" ? [...current.values()].filter((field) => isNew(field) && !Shapes.isOptional(field)) : []
    return [...changed, ...required.map(({ name }) => `${path}.${name} is new and required`)]
  }

  const compareOverloads = (
    old: ReadonlyArray<ts.Signature>,
    current: ReadonlyArray<ts.Signature>,
    flow: Flow,
    path: string
  ): Breaks =>
    old.flatMap((before) =>
      current.length === 0
        ? [`${path} can no longer be called`]
        : fewest(current.map((now) => compareSignatures(before, now, flow, path)))
    )

  const compareSignatures = (before: ts.Signature, now: ts.Signature, flow: Flow, path: string): Breaks => {
    const needsMore = Shapes.requiredParameters(checker, now) > Shapes.requiredParameters(checker, before)
    const [[least, most], [leastNow, mostNow]] = [Shapes.signatureArityOf(before), Shapes.signatureArityOf(now)]
    const takesOthers = flow === "out" && most > 0 && (leastNow > least || mostNow < most)
    const parameters = before.parameters.flatMap((parameter, i) => {
      const [parameterNow, at] = [now.parameters[i], `${path}(${parameter.name})`]
      if (parameterNow === undefined) return [`${at} is gone`]
      return compare(typeOf(parameter), typeOf(parameterNow), opposite(flow), at)
    })
    const constraints = (before.typeParameters ?? []).flatMap((parameter) => {
      const { name } = parameter.symbol
      const parameterNow = now.typeParameters?.find(({ symbol }) => symbol.name === name)
      const [bound, boundNow] = [parameter, parameterNow].map(
        (each) => each?.getConstraint() ?? checker.getUnknownType()
      )
      return compare(bound!, boundNow!, opposite(flow), `${path}<${name}>`)
    })
    return [
      ...(needsMore && flow === "out" ? [`${path} has a new required parameter`] : []),
      ...(takesOthers ? [`${path} takes other type arguments: give each new one a default`] : []),
      ...parameters,
      ...constraints,
      ...compare(before.getReturnType(), now.getReturnType(), flow, `${path}()`)
    ]
  }

  const resolved = (symbol: ts.Symbol) =>
    (symbol.flags & ts.SymbolFlags.Alias) === 0 ? symbol : checker.getAliasedSymbol(symbol)

  const compareExports = (before: ts.Symbol, now: ts.Symbol, prefix: string): Breaks => {
    if (visited.has(before)) return []
    visited.add(before)
    const current = new Map(checker.getExportsOfModule(now).map((each) => [each.name, each]))
    return checker.getExportsOfModule(before).flatMap((each) => {
      const found = current.get(each.name)
      const path = prefix + each.name
      if (found === undefined) return [`${path} is no longer exported`]
      // `export type` of a function or a class still resolves to its value
      const isValueOf = (module: ts.Symbol) => checker.getPropertyOfType(typeOf(module), each.name) !== undefined
      if (isValueOf(before) && !isValueOf(now)) return [`${path} is no longer a value`]
      return compareSymbols(resolved(each), resolved(found), path)
    })
  }

  const compareSymbols = (before: ts.Symbol, now: ts.Symbol, path: string): Breaks => {
    const as = (flags: ts.SymbolFlags, kind: string, compareThem: () => Breaks): Breaks =>
      (before.flags & flags) === 0 ? [] : (now.flags & flags) === 0 ? [`${path} is no longer ${kind}`] : compareThem()
    const asType = (): Breaks => {
      const [[least, most], [leastNow, mostNow]] = [Shapes.arityOf(before), Shapes.arityOf(now)]
      if (leastNow > least || mostNow < most) return [`${path} takes other type arguments`]
      if (!comparesNamedTypes) return []
      const [type, typeNow] = [checker.getDeclaredTypeOfSymbol(before), checker.getDeclaredTypeOfSymbol(now)]
      // a program may write a value of any exported type. One that we accept may become wider
      const isAccepted = Shapes.placeOf(type) !== undefined && passedToUs.has(Shapes.placeOf(type))
      const flows: ReadonlyArray<Flow> = isAccepted ? ["in"] : ["in", "out"]
      return flows.flatMap((flow) => compare(type, typeNow, flow, path))
    }
    return [
      ...as(ts.SymbolFlags.Module, "a module", () => compareExports(before, now, `${path}.`)),
      ...as(ts.SymbolFlags.Type, "a type", asType),
      ...as(ts.SymbolFlags.Value & ~ts.SymbolFlags.ValueModule, "a value", () =>
        compare(typeOf(before), typeOf(now), "out", path)
      )
    ]
  }

  return modules.flatMap(({ before, name, now }) =>
    now === undefined ? [`${name} can no longer be imported`] : compareExports(before, now, `${name}: `)
  )
}
