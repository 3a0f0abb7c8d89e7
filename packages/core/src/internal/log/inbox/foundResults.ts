/**
 * Keeps the result that a probe, a late answer or a person supplies for a write in doubt. A job that waits for the write
 * continues with it. Under `Contract.once`, later equal calls share it.
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { Json } from "effect/Schema"
import type { InboxClosing, InboxEntry } from "../../../Format.ts"
import type { Log, LogError } from "../../../Log.ts"
import type * as Tool from "../../../Tool.ts"
import * as codec from "../../data/json/codec.ts"
import { shortHash } from "../../run/unsettledWrites.ts"
import type { SuccessEnd } from "../../run/outcomeRules.ts"
import { saveResult } from "../encode.ts"
import { restoreValue } from "../savedValues.ts"
import { type InboxRecords, writeRecord } from "./records.ts"

const version = 1

type EntryAddress = Pick<InboxEntry, "id" | "session">

/** Its `value` is still encoded. `isGiven`: a person has supplied it, and the tool's own schema has not seen it. */
export type FoundResult = SuccessEnd & { readonly isGiven?: true }

/** Call this before the entry is closed, because nobody asks the probe about a closed entry. */
export const storeFoundResult = (
  log: Log,
  { id, session }: EntryAddress,
  found: codec.Encoded | undefined
): Effect.Effect<unknown, LogError> =>
  found === undefined ? Effect.void : writeRecord(log, session, ["found", id], { version, ...saveResult(found) })

/** A person's result is named after their closing, so it counts only if that closing is the first. */
const nameResultOf = ({ at = 0, by = "", note = "" }: InboxClosing): string => shortHash(at, by, note)

/** Call this before the closing is stored. */
export const storeGivenResult = (
  log: Log,
  { id, session }: EntryAddress,
  closing: InboxClosing,
  json: Json
): Effect.Effect<boolean, LogError> =>
  writeRecord(log, session, ["found", id, nameResultOf(closing)], { version, json })

export const readFoundResult = (records: InboxRecords, entryId: string): FoundResult | undefined => {
  const closing = records.closingOf(entryId)
  const given = closing?.as === "happened" ? records.get("found", entryId, nameResultOf(closing)) : undefined
  const record = given ?? records.get("found", entryId)
  if (record?.version !== version) return undefined
  const json = restoreValue(record)
  const shown = record.shown !== undefined && { shown: record.shown }
  return { _tag: "success", value: json, json, ...shown, ...(given !== undefined && { isGiven: true }) }
}

/** Decodes a result for its tool. A person's is validated like the answer of a handler, and gets its secrets masked. */
export const restoreFoundResult = (
  { success }: Pick<Tool.Any, "success">,
  { isGiven, ...found }: FoundResult
): codec.Checked<SuccessEnd> => {
  if (isGiven !== true) return Result.map(codec.restoreResult(success, found.json), (value) => ({ ...found, value }))
  const { decode, encode, isStandardSchema, mask } = codec.of(success)
  return Result.flatMap(decode(found.json), (value) =>
    // a Standard Schema works only one way, and its output counts as the JSON
    Result.map(isStandardSchema ? Result.succeed(value) : encode(value), (json) => ({
      _tag: "success",
      value,
      ...codec.withMaskedCopy(mask, json)
    }))
  )
}
