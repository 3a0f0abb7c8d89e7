/**
 * Checks the parameters with which a person approves a call. They replace the planned ones, and pass the same checks.
 *
 * Such parameters are an **edit**. The person saw the planned ones with their secrets **masked**, so a mask that comes
 * back unchanged stands for its secret.
 */
import * as Arr from "effect/Array"
import * as Result from "effect/Result"
import type { Json } from "effect/Schema"
import * as codec from "../data/json/codec.ts"
import { hasWriteOnlyValues, hideWriteOnlyValues } from "../data/secrets/shownParameters.ts"
import { decodeStored } from "../data/json/integers.ts"
import { omitUndefined, toJsonPointer, isRecord, isSameJson, sanitize, sanitizeWhole } from "../data/json/json.ts"
import { evaluateCost, evaluateResource } from "./compile.ts"
import { Faults } from "./faults.ts"
import type { CallSpec, Edit, Revision } from "./node.ts"

/**
 * Checks the parameters that an approver has entered, and computes their cost and resource. The pointers of the issues
 * are relative to the approver's answer.
 */
export const checkEdit = (spec: CallSpec, enteredParams: unknown): codec.Checked<Edit> => {
  if (spec.node.inline)
    return Result.fail([{ pointer: "/params", message: "an inline Effect has no parameters: remove params" }])
  const { pointer, tool } = spec
  const { decodeExactly, mask } = codec.of(tool.parameters)
  const planned = spec.paramsJson
  // Mask the edit too: a model reads it, and must not learn a secret that the person has typed.
  const maskAllSecrets = (json: unknown) => hideWriteOnlyValues(tool.parameters, mask(json) as Json)
  const restoreAgainst = (shown: unknown) => {
    const issues: Array<Pick<codec.Issue, "pointer" | "message">> = []
    const json = restoreSecrets(
      sanitizeWhole(enteredParams),
      sanitize(shown),
      sanitizeWhole(planned),
      (path, message) => {
        issues.push({ pointer: `/params${toJsonPointer(path)}`, message })
      }
    )
    return { issues, json }
  }
  // A stored question may mask only the `Redacted` values, and not the `writeOnly` ones. So compare with
  // that form first, and with the fully masked form if that fails.
  const withRedactedRestored = restoreAgainst(mask(planned))
  const { issues, json } =
    withRedactedRestored.issues.length > 0 && hasWriteOnlyValues(tool.parameters)
      ? restoreAgainst(maskAllSecrets(planned))
      : withRedactedRestored
  if (issues.length > 0) return Result.fail(issues)
  const params = decodeStored(decodeExactly, json)
  if (Result.isFailure(params))
    return Result.fail(params.failure.map(({ message, pointer }) => ({ pointer: `/params${pointer}`, message })))
  const faults = new Faults()
  const edited = { params: params.success, pointer, tool }
  const terms = { cost: evaluateCost(edited, faults), ...omitUndefined({ resource: evaluateResource(edited, faults) }) }
  return faults.all.length > 0
    ? Result.fail(faults.all.map(({ message }) => ({ pointer: "/params", message })))
    : Result.succeed({ ...codec.withMaskedCopy(maskAllSecrets, json), ...terms })
}

/** Stands for a stored edit that the schema of its tool no longer accepts. Such a run does not continue. */
export const unreadableEdit = Symbol("unreadable")

/** Decodes an edit from its stored form, so that a replay gets the same values as the first execution. */
export const decodeRevision = ({ terms, tool }: CallSpec, edit: Edit): Revision => ({
  params: Result.getOrElse(decodeStored(codec.of(tool.parameters).decode, edit.json), () => unreadableEdit),
  edit,
  terms: { ...terms, cost: edit.cost, resource: edit.resource }
})

export const isRedactionMask = (json: unknown): boolean => typeof json === "string" && /^<redacted\b.*>$/s.test(json)

/**
 * Puts back the secrets that the person saw masked and has left unchanged. Reports an issue for each value that we
 * would have to guess.
 */
const restoreSecrets = (
  edit: Json,
  shown: Json | undefined,
  planned: Json | undefined,
  reportIssue: (path: ReadonlyArray<PropertyKey>, message: string) => void,
  path: ReadonlyArray<PropertyKey> = []
): Json => {
  if (shown !== undefined && planned !== undefined && isSameJson(edit, shown)) return planned
  if (isRedactionMask(edit))
    reportIssue(path, "this masked secret has moved, so its value is unknown: write the secret itself")
  if (Number.isInteger(edit) && !Number.isSafeInteger(edit))
    reportIssue(path, "this integer is too large to be exact: write it as text")
  if (typeof edit !== "object" || edit === null) return edit
  const restoreChild = (value: Json, key: string | number, originalKey: string | number | undefined) =>
    restoreSecrets(value, childOf(shown, originalKey), childOf(planned, originalKey), reportIssue, [...path, key])
  if (isRecord(edit))
    return Object.fromEntries(Object.entries(edit).map(([key, value]) => [key, restoreChild(value, key, key)]))
  const shownItems: ReadonlyArray<Json> = Array.isArray(shown) ? shown : []
  const indicesByContent = Arr.groupBy(shownItems.keys(), (i) => JSON.stringify(shownItems[i]))
  // The person may have reordered the array, so match items by content. Otherwise an item would get the secret of the
  // one that had its index before.
  const findOriginalIndex = (item: Json, i: number): number | undefined => {
    const equalIndices: ReadonlyArray<number> = indicesByContent[JSON.stringify(item)] ?? []
    if (equalIndices.length === 1) return equalIndices[0]
    const keptItsIndex =
      edit.length === shownItems.length &&
      (equalIndices.length === 0 ? isOnlyChange(edit, shownItems, i) : equalIndices.includes(i))
    return keptItsIndex ? i : undefined
  }
  return edit.map((item, i) => restoreChild(item, i, findOriginalIndex(item, i)))
}

const isOnlyChange = (edit: ReadonlyArray<Json>, shownItems: ReadonlyArray<Json>, changedIndex: number): boolean =>
  edit.every((item, i) => i === changedIndex || isSameJson(item, shownItems[i]!))

const childOf = (json: Json | undefined, key: string | number | undefined): Json | undefined =>
  typeof json === "object" && json !== null && key !== undefined && Object.hasOwn(json, key)
    ? (json as { readonly [key: string]: Json })[key]
    : undefined
