/**
 * `Verdicts` reads what the inbox has settled about the open writes of a job, as of the moment when the job has last read its records.
 *
 * - **A verdict is about one request.** The id of an entry changes with each resend, or an old "not happened" would pay again.
 * - **Happened stays happened.** Once a probe has found a write, its wait says so, and no later "no" sends it again.
 * - **No value is invented.** If a write has happened and its result is missing or unfit, a further entry asks for it.
 */
import * as Schema from "effect/Schema"
import type { InboxClosing } from "../../../Format.ts"
import type * as Tool from "../../../Tool.ts"
import * as codec from "../../data/json/codec.ts"
import type { OpenWrite as OpenWriteOf } from "../../engine/job/state/heldWritesHost.ts"
import type { LiveRun } from "../../engine/state/liveRun.ts"
import { type FoundResult, readFoundResult, restoreFoundResult } from "../../log/inbox/foundResults.ts"
import type { InboxRecords, WriteWait } from "../../log/inbox/records.ts"
import type { CallFacts } from "../../run/facts.ts"
import { callId, entryId, shortHash } from "../../run/unsettledWrites.ts"
import type { SuccessEnd } from "../../run/outcomeRules.ts"
import { findHandBack, findLastWait } from "./waits.ts"

export type OpenWrite = OpenWriteOf<LiveRun>

/** The result of a write whose schema allows only one. A schema that merely accepts `undefined` may expect more. */
export const voidResultOf = (success: codec.AnySchema | undefined): SuccessEnd | undefined => {
  if (!Schema.isSchema(success) || !["Void", "Undefined"].includes(success.ast._tag)) return undefined
  const json = codec.of(success).encode(undefined)
  return json._tag === "Success" ? { _tag: "success", value: undefined, json: json.success } : undefined
}

export class Verdicts {
  private readonly session: string
  private records: InboxRecords
  /** Those of earlier runs, and then those of this one. */
  private readonly earlierWaits: Array<WriteWait>

  constructor(session: string, records: InboxRecords) {
    this.session = session
    this.records = records
    this.earlierWaits = records.listInOrder("waits", "job").flatMap(({ writes }) => writes)
  }

  update(records: InboxRecords): void {
    this.records = records
  }

  /** A try in place must know the waits of this run, which may never be stored. */
  remember(waits: ReadonlyArray<WriteWait>): void {
    this.earlierWaits.push(...waits.filter(({ entry }) => entry !== undefined))
  }

  hasStoredWait(call: string): boolean {
    return this.records.all("waits", "job").some(({ writes }) => writes.some((write) => write.call === call))
  }

  /** Lists this call's open writes in the job's last stored wait. */
  listLastWaitsOf(call: string): ReadonlyArray<WriteWait> {
    return findLastWait(this.records)?.writes.filter((write) => write.call === call && write.open !== undefined) ?? []
  }

  /** Whether a person has asked for a try, or something has settled one of these writes. */
  hasDecisionOn(waits: ReadonlyArray<WriteWait>): boolean {
    const isClosed = ({ entry }: WriteWait): boolean => entry !== undefined && this.findClosingOf(entry) !== undefined
    return findHandBack(this.records) !== undefined || waits.some(isClosed)
  }

  callIdOf({ run }: LiveRun, { spec }: CallFacts): string {
    return callId(this.session, run.opening.place, spec.index)
  }

  /** The entry of the write's latest request. */
  entryOf({ call: { history, spec }, key, live }: OpenWrite): string {
    const address = { place: live.run.opening.place, tool: spec.tool.name, key, restarts: history.restarts }
    return entryId(this.session, address, "doubt")
  }

  /** The wait that the last run has stored for this entry. */
  findEarlierWait(entry: string): WriteWait | undefined {
    return this.earlierWaits.findLast((wait) => wait.entry === entry)
  }

  /** When the job first waited for this entry. */
  findFirstWaitTime(entry: string): number | undefined {
    const waits = this.records.listInOrder("waits", "job")
    return waits.find(({ writes }) => writes.some((write) => write.entry === entry))?.since
  }

  findClosingOf(entry: string): InboxClosing["as"] | undefined {
    return this.records.closingOf(entry)?.as
  }

  findAnswer(write: OpenWrite): "yes" | "no" | undefined {
    const closedAs = this.findClosingOf(this.entryOf(write))
    if (closedAs === "happened" || this.listWaitsFor(write).some(({ hasHappened }) => hasHappened)) return "yes"
    return closedAs === "notHappened" ? "no" : undefined
  }

  /** A person may have made the write in another way, of which its service's keys know nothing. */
  isConfirmedByPerson(write: OpenWrite): boolean {
    return this.listConfirmedEntries(write).some((entry) => this.records.closingOf(entry)?.through === undefined)
  }

  /** Whether an attempt that was left behind still runs, in any process. */
  isStillRunning(live: LiveRun, call: CallFacts): boolean {
    return this.records.isHeld(this.callIdOf(live, call), live.engine.instant().time)
  }

  /** Whether the job has lost the answer to this request so recently that it may still arrive. */
  mayStillLand(write: OpenWrite): boolean {
    const inFlight = this.findEarlierWait(this.entryOf(write))?.inFlight
    // a time far ahead of this clock says nothing
    return inFlight !== undefined && Math.abs(write.live.engine.instant().time - inFlight.since) < inFlight.millis
  }

  /** The latest result that the inbox has for this write, checked against `success`. */
  findResult(write: OpenWrite, tool: Pick<Tool.Any, "success">): codec.Checked<SuccessEnd> | undefined {
    const found: FoundResult | undefined = this.listConfirmedEntries(write)
      .flatMap((entry) => readFoundResult(this.records, entry) ?? [])
      .at(-1)
    return found && restoreFoundResult(tool, found)
  }

  /** The first open entry that can ask for the write's result. `isListedAsDoubt`: the write is still listed as in doubt. */
  findEntryForResult(write: OpenWrite, { isListedAsDoubt }: { readonly isListedAsDoubt: boolean }): string {
    const isOpen = (entry: string): boolean => this.records.closingOf(entry) === undefined
    let entry = this.entryOf(write)
    if (isListedAsDoubt && isOpen(entry)) return entry
    let number = 0
    do entry = shortHash(this.callIdOf(write.live, write.call), write.key, "result", number++)
    while (!isOpen(entry))
    return entry
  }

  private listWaitsFor({ call, key, live }: OpenWrite): ReadonlyArray<WriteWait> {
    const id = this.callIdOf(live, call)
    return this.earlierWaits.filter((wait) => wait.call === id && wait.key === key)
  }

  /** Oldest first. */
  private listConfirmedEntries(write: OpenWrite): ReadonlyArray<string> {
    const entries = new Set([this.entryOf(write), ...this.listWaitsFor(write).flatMap(({ entry }) => entry ?? [])])
    return [...entries].filter((entry) => this.records.closingOf(entry)?.as === "happened")
  }
}
