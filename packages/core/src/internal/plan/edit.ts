/**
 * Checks the parameters with which a person approves a call. They replace the planned ones, and pass the same checks.
 */
import * as Arr from "effect/Array"
import * as Result from "effect/Result"
import type { Json } from "effect/Schema"
import * as codec from "../data/json/codec.ts"
import { hasMarks, hideMarked } from "../data/secrets/shownParameters.ts"
import { decodeStored } from "../data/json/integers.ts"
import { defined, fromPath, isRecord, isSame, sanitize, sanitizeWhole } from "../data/json/json.ts"
import { costOf, resourceOf } from "./compile.ts"
import { Faults } from "./faults.ts"
import type { CallSpec, Edit, Revision } from "./node.ts"

/** The pointers of the issues are relative to the answer. */
export const editOf = (spec: CallSpec, given: unknown): codec.Checked<Edit> => {
  if (spec.node.inline)
    return Result.fail([{ pointer: "/params", message: "an inline Effect has no parameters: remove params" }])
  const { pointer, tool } = spec
  const { decodeExactly, mask } = codec.of(tool.parameters)
  const planned = spec.paramsJson
  // the planner never knew a secret that the person has typed, and a model reads the edit
  const hide = (json: unknown) => hideMarked(tool.parameters, mask(json) as Json)
  const from = (shown: unknown) => {
    const issues: Array<Pick<codec.Issue, "pointer" | "message">> = []
    const json = restored(sanitizeWhole(given), sanitize(shown), sanitizeWhole(planned), (path, message) => {
      issues.push({ pointer: `/params${fromPath(path)}`, message })
    })
    return { issues, json }
  }
  // a question of release 0.3 masks only the `Redacted` values, and not the `writeOnly` ones
  const asAsked = from(mask(planned))
  const { issues, json } = asAsked.issues.length > 0 && hasMarks(tool.parameters) ? from(hide(planned)) : asAsked
  if (issues.length > 0) return Result.fail(issues)
  const params = decodeStored(decodeExactly, json)
  if (Result.isFailure(params))
    return Result.fail(params.failure.map(({ message, pointer }) => ({ pointer: `/params${pointer}`, message })))
  const faults = new Faults()
  const edited = { params: params.success, pointer, tool }
  const terms = { cost: costOf(edited, faults), ...defined({ resource: resourceOf(edited, faults) }) }
  return faults.all.length > 0
    ? Result.fail(faults.all.map(({ message }) => ({ pointer: "/params", message })))
    : Result.succeed({ ...codec.encodedBy(hide, json), ...terms })
}

/** Stands for a stored edit that the schema of its tool no longer accepts. Such a run does not continue. */
export const unreadable = Symbol("unreadable")

/** Decodes an edit from its stored form, so that a replay gets the same values as the live run. */
export const revisionOf = ({ terms, tool }: CallSpec, edit: Edit): Revision => ({
  params: Result.getOrElse(decodeStored(codec.of(tool.parameters).decode, edit.json), () => unreadable),
  edit,
  terms: { ...terms, cost: edit.cost, resource: edit.resource }
})

export const isMask = (json: unknown): boolean => typeof json === "string" && /^<redacted\b.*>$/s.test(json)

/** Puts back the secrets that the person saw masked and has left alone. Complains about values that we would have to guess. */
const restored = (
  edit: Json,
  shown: Json | undefined,
  planned: Json | undefined,
  complain: (path: ReadonlyArray<PropertyKey>, message: string) => void,
  path: ReadonlyArray<PropertyKey> = []
): Json => {
  if (shown !== undefined && planned !== undefined && isSame(edit, shown)) return planned
  if (isMask(edit)) complain(path, "this masked secret has moved, so its value is unknown: write the secret itself")
  if (Number.isInteger(edit) && !Number.isSafeInteger(edit))
    complain(path, "this integer is too large to be exact: write it as text")
  if (typeof edit !== "object" || edit === null) return edit
  const inner = (value: Json, key: string | number, from: string | number | undefined) =>
    restored(value, childOf(shown, from), childOf(planned, from), complain, [...path, key])
  if (isRecord(edit))
    return Object.fromEntries(Object.entries(edit).map(([key, value]) => [key, inner(value, key, key)]))
  const before: ReadonlyArray<Json> = Array.isArray(shown) ? shown : []
  const places = Arr.groupBy(before.keys(), (i) => JSON.stringify(before[i]))
  // an item must not get the secret of the item that stood in its place
  const originOf = (item: Json, i: number): number | undefined => {
    const same: ReadonlyArray<number> = places[JSON.stringify(item)] ?? []
    if (same.length === 1) return same[0]
    return edit.length === before.length && (same.length === 0 ? isOnlyChange(edit, before, i) : same.includes(i))
      ? i
      : undefined
  }
  return edit.map((item, i) => inner(item, i, originOf(item, i)))
}

const isOnlyChange = (edit: ReadonlyArray<Json>, before: ReadonlyArray<Json>, at: number): boolean =>
  edit.every((item, i) => i === at || isSame(item, before[i]!))

const childOf = (json: Json | undefined, key: string | number | undefined): Json | undefined =>
  typeof json === "object" && json !== null && key !== undefined && Object.hasOwn(json, key)
    ? (json as { readonly [key: string]: Json })[key]
    : undefined
