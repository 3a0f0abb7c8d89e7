/**
 * Keeps the result that a probe supplies after its call has failed. That call stays failed, because its job has seen
 * the failure. Under `Contract.once`, later equal calls share the result.
 */
import * as Effect from "effect/Effect"
import type { InboxEntry } from "../../../Format.ts"
import type { Log, LogError } from "../../../Log.ts"
import type * as Tool from "../../../Tool.ts"
import type { SuccessEnd } from "../../run/outcomeRules.ts"
import { isOnce } from "../../tool/once.ts"
import { restoreBytes } from "../bytes.ts"
import { saveResult } from "../encode.ts"
import { type InboxRecords, writeRecord } from "./records.ts"

const version = 1

/** Call this before the entry is closed, because nobody asks the probe about a closed entry. */
export const storeFoundResult = (
  log: Log,
  { id, session }: Pick<InboxEntry, "id" | "session">,
  { contract }: Tool.Any,
  found: SuccessEnd | undefined
): Effect.Effect<unknown, LogError> =>
  found !== undefined && isOnce(contract)
    ? writeRecord(log, session, ["found", id], { version, ...saveResult(found) })
    : Effect.void

/** The result that was found for an entry. Its `value` is still encoded: the call that shares it decodes it. */
export const readFoundResult = (records: InboxRecords, entryId: string): SuccessEnd | undefined => {
  const record = records.get("found", entryId)
  if (record?.version !== version) return undefined
  const json = restoreBytes(record)
  return { _tag: "success", value: json, json, ...(record.shown !== undefined && { shown: record.shown }) }
}
