/**
 * No log can store a class. So a replay gets a **stand-in** for an instance that no schema has encoded.
 *
 * - **The first run keeps the original.** A write has happened by the time that we see its value, so we refuse nothing then.
 * - **The same data, or an error.** A stand-in has the instance's fields, and its *known members*. Every other member throws.
 * - **No method runs**, except `toJSON` and `toString`, because a method may act.
 */
import * as Result from "effect/Result"

/** The stored description of the class that a stand-in replaces. */
export type SavedClass = {
  readonly name: string
  readonly methods: ReadonlyArray<string>
  /** Getters, and the fields that are not stored. */
  readonly getters: ReadonlyArray<string>
  /** The primitive values of the prototype, such as a `_tag`. */
  readonly constants: { readonly [name: string]: string | number | boolean }
}

/** By name: the values of getters, and the results of `toJSON` and `toString`. */
export type KnownMembers = { readonly [name: string]: unknown }

/** Learns that code has used a member which a stand-in lacks. Returns the message of the error for that code. */
export type OnLostMember = (problem: string) => string

const originKey = Symbol.for("@toolscope/core/standIn")

interface Origin {
  readonly savedClass: SavedClass
  readonly known: KnownMembers
}

/** A step may return a stand-in, and we must store it again without touching its lost members. */
export const originOfStandIn = (object: object): Origin | undefined =>
  (object as { readonly [originKey]?: Origin })[originKey]

/** A stand-in with a `then` would be awaited, and serializers call any `toJSON`. */
const unguardedNames: ReadonlySet<string> = new Set(["constructor", "length", "then", "toJSON"])

/** Without these, JavaScript would silently convert a stand-in to an empty list or to `NaN`. */
const guardedSymbols: ReadonlyMap<string, symbol> = new Map([
  ["Symbol.iterator", Symbol.iterator],
  ["Symbol.asyncIterator", Symbol.asyncIterator],
  ["Symbol.toPrimitive", Symbol.toPrimitive]
])

export const isSymbolName = (member: string): boolean => guardedSymbols.has(member)

const isRootPrototype = (prototype: object): boolean =>
  Object.getPrototypeOf(prototype) === null || Array.isArray(prototype)

/** Lists the members of an instance that `isStored` does not accept. Reads none of them. */
export const describeClass = (instance: object, isStored: (field: string) => boolean): SavedClass => {
  const methods: Array<string> = []
  const getters = Object.getOwnPropertyNames(instance).filter((name) => !isStored(name) && !unguardedNames.has(name))
  const constants: Record<string, string | number | boolean> = {}
  const seenNames = new Set([...unguardedNames, ...Object.getOwnPropertyNames(instance)])
  let prototype: object | null = Object.getPrototypeOf(instance)
  for (; prototype !== null && !isRootPrototype(prototype); prototype = Object.getPrototypeOf(prototype))
    for (const [name, member] of Object.entries(Object.getOwnPropertyDescriptors(prototype))) {
      if (seenNames.has(name)) continue
      seenNames.add(name)
      const { value } = member
      const isConstant = typeof value === "string" || typeof value === "boolean" || Number.isFinite(value)
      if ("get" in member) getters.push(name)
      else if (isConstant) constants[name] = value
      else if (value !== undefined && value !== null) methods.push(name)
    }
  // the stand-in of an array is an array, and can list its items
  if (!Array.isArray(instance)) for (const [name, symbol] of guardedSymbols) if (symbol in instance) methods.push(name)
  const className: unknown = Object.getPrototypeOf(instance)?.constructor?.name
  return { name: typeof className === "string" && className !== "" ? className : "Object", methods, getters, constants }
}

/**
 * Reads the known members of an instance. With `readsGetters`, that includes the getters of a class without methods, which is
 * a view of its data, as the AI SDK's results are. The getter of any other class may begin work, such as a stream.
 */
export const readKnownMembers = (
  instance: object,
  { getters, methods }: SavedClass,
  readsGetters: boolean
): KnownMembers => {
  const known: Record<string, unknown> = {}
  const members = instance as { readonly toJSON?: () => unknown; readonly toString: () => string } & KnownMembers
  // a member that throws stays unknown
  if (typeof members.toJSON === "function")
    Result.try(() => {
      const json = (known["toJSON"] = members.toJSON?.())
      // any other text may show what `toJSON` hides
      if (typeof json === "string" && members.toString() === json) Object.assign(known, { toString: json })
    })
  if (!readsGetters || !methods.every(isSymbolName)) return known
  // an own field that is not enumerable is hidden on purpose, as a driver's password is
  for (const name of getters.filter((name) => !Object.hasOwn(instance, name)))
    Result.try(() => {
      const value = members[name]
      if (value instanceof Promise) value.catch(() => {})
      else known[name] = value
    })
  return known
}

/** Returns a function that turns the stored fields of an instance of this class into its stand-in. */
export const makeStandIns = (
  savedClass: SavedClass,
  onLostMember: OnLostMember
): ((fields: object, known: KnownMembers) => object) => {
  const members: PropertyDescriptorMap = Object.create(null)
  const failAt = (member: string) => (): never => {
    throw new Error(onLostMember(`a replay cannot restore "${member}" of a stored ${savedClass.name}`))
  }
  for (const [name, value] of Object.entries(savedClass.constants)) members[name] = { value, writable: true }
  for (const name of savedClass.methods)
    members[guardedSymbols.get(name) ?? name] = { value: failAt(name), writable: true }
  for (const name of savedClass.getters) members[name] = { get: failAt(name) }
  let prototype: object | undefined
  return (fields, known) => {
    prototype ??= Object.create(Array.isArray(fields) ? Array.prototype : Object.prototype, members) as object
    for (const [name, value] of Object.entries(known)) {
      const isMethod = name === "toJSON" || name === "toString"
      Object.defineProperty(fields, name, { value: isMethod ? () => value : value, enumerable: false, writable: true })
    }
    Object.defineProperty(fields, originKey, { value: { savedClass, known } satisfies Origin })
    return Object.setPrototypeOf(fields, prototype)
  }
}
