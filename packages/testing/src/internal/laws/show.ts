/**
 * Formats violations: one line of text, then the events that prove it, one per line, with times since the opening of the run.
 */
import type { Record as LedgerRecord } from "../../Ledger.ts"
import type { Violation } from "./law.ts"
import type { Event } from "./runIndex.ts"

/** Fields that are the same for all events of a run, or too long to print. */
const hiddenFields = new Set([
  "toolscope",
  "session",
  "run",
  "epoch",
  "seq",
  "time",
  "type",
  "call",
  "node",
  "plan",
  "contracts"
])

const needsNoQuotes = (value: unknown): boolean => typeof value === "string" && /^[^\s"=]+$/.test(value)

const formatField = (name: string, value: unknown): string => {
  const text = needsNoQuotes(value) ? String(value) : JSON.stringify(value)
  return `${name}=${text.length > 80 ? `${text.slice(0, 79)}…` : text}`
}

const formatDetails = (event: Event): string => {
  if (event.type === "fanout.closed") {
    const { drained, reason, status } = event.report
    return [
      formatField("status", status),
      ...(reason === undefined ? [] : [formatField("reason", reason._tag)]),
      formatField("drained", drained)
    ].join(" ")
  }
  return Object.entries(event)
    .filter(([name, value]) => !hiddenFields.has(name) && (value as unknown) !== undefined)
    .map(([name, value]) => formatField(name, value))
    .join(" ")
}

const callOrNodeOf = (event: Event): string => ("call" in event ? event.call : "node" in event ? event.node : "")

const formatLine = (...columns: ReadonlyArray<string>): string => `  ${columns.join("  ")}`.trimEnd()

/** The sequence number and the time. */
const rightAlignedColumnCount = 2

/** Aligns the columns of the rows. */
const formatTable = (rows: ReadonlyArray<ReadonlyArray<string>>): ReadonlyArray<string> => {
  const widths = (rows[0] ?? []).map((_, i) => Math.max(...rows.map((row) => row[i]!.length)))
  return rows.map((row) =>
    formatLine(
      ...row.map((cell, i) => (i < rightAlignedColumnCount ? cell.padStart(widths[i]!) : cell.padEnd(widths[i]!)))
    )
  )
}

/** Names the run of an event only if it is not `run`. */
const eventRow = (event: Event, openedAt: number, run: string): ReadonlyArray<string> => [
  `#${event.seq}`,
  `${event.time - openedAt} ms`,
  event.type,
  event.run === run ? callOrNodeOf(event) : `${event.run} ${callOrNodeOf(event)}`.trimEnd(),
  formatDetails(event)
]

const recordRow = (
  { at, attempt, call, detached, error, what }: LedgerRecord,
  openedAt: number
): ReadonlyArray<string> => [
  "ledger",
  `${at - openedAt} ms`,
  what,
  call,
  [
    formatField("attempt", attempt),
    ...(error === undefined ? [] : [formatField("error", error)]),
    ...(detached ? ["detached"] : [])
  ].join(" ")
]

export const show = ({ events, law, message, name, openedAt = 0, records, run }: Violation): string =>
  [
    `${law} ${name}: ${message} (run ${run})`,
    ...formatTable([
      ...events.map((event) => eventRow(event, openedAt, run)),
      ...records.map((record) => recordRow(record, openedAt))
    ])
  ].join("\n")
