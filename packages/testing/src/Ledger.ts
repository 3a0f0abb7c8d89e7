/**
 * In the **ledger**, the tools themselves record what they did, independently of the runtime. A journal says what Toolscope believes, and a
 * ledger says what happened. Laws compare the two.
 *
 * Each record is appended synchronously, or the append throws. So nothing can come between an act and its record. A ledger never changes a
 * record, and never influences a decision.
 *
 * @category Make hostile input
 * @since 0.1.0
 */
import { Attempt } from "@toolscope/core"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { appendFileSync, existsSync, readFileSync } from "node:fs"

/**
 * The kind of a record.
 *
 * - `began`: the handler started
 * - `committed`: the tool changed the world
 * - `ended`: the handler ended by itself; `error` is set if it failed or died
 * - `aborted`: the handler ended because of a stop
 * - `cleaned`: the cleanup ended; `error` is set if it failed
 *
 * A commit (`Commit.run`), identified by its key:
 *
 * - `committing`: the commit begins · `concluded`: it has ended · `cut`: it was interrupted before its own timeout
 *
 * The undo of an effect, under the same key:
 *
 * - `undoing`: the undo begins · `undone`: the effect has been reversed · `undoFailed`: the undo failed; `error` says why
 * - `refused`: the effect came after its undo, so the world refused it, and nothing changed
 *
 * @category Schemas
 * @since 0.1.0
 */
export const What = Schema.Literals([
  "began",
  "committing",
  "committed",
  "concluded",
  "cut",
  "ended",
  "aborted",
  "cleaned",
  "undoing",
  "undone",
  "undoFailed",
  "refused"
])

/**
 * @since 0.1.0
 */
export type What = typeof What.Type

/**
 * One line of a ledger. `at` is the tool's time in milliseconds since the epoch. `key` is the idempotency key of the effect, or of the attempt
 * for records that are not about an effect. `detached` marks work that the handler had started without waiting for it. `stopped` means that the
 * attempt had already received a stop.
 *
 * @category Schemas
 * @since 0.1.0
 */
export const Record = Schema.Struct({
  run: Schema.optionalKey(Schema.String),
  call: Schema.String,
  attempt: Schema.Int,
  key: Schema.optionalKey(Schema.String),
  at: Schema.Number,
  what: What,
  error: Schema.optionalKey(Schema.String),
  detached: Schema.optionalKey(Schema.Literal(true)),
  stopped: Schema.optionalKey(Schema.Literal(true))
})

/**
 * @since 0.1.0
 */
export type Record = typeof Record.Type

/**
 * @since 0.1.0
 */
export interface Ledger {
  /** All records so far, in order. */
  readonly records: ReadonlyArray<Record>
  readonly append: (record: Record) => void
}

/**
 * Creates a ledger in memory.
 *
 * @example
 * ```ts
 * import { Contract, Fanout, Plan } from "@toolscope/core"
 * import { Ledger } from "@toolscope/testing"
 * import * as Effect from "effect/Effect"
 *
 * const ledger = Ledger.memory()
 * const mail = Effect.andThen(Ledger.write("committed"), Effect.succeed("sent"))
 * const run = Fanout.run(Plan.effect(mail, Contract.irreversible), { runId: "r" })
 * await Effect.runPromise(Effect.provideService(run, Ledger.Current, ledger))
 * const { at: _, ...record } = ledger.records[0]!
 * console.log(record) // => { run: 'r', call: '/', attempt: 1, key: 'r/#0', what: 'committed' }
 * ```
 *
 * @category Constructors
 * @since 0.1.0
 */
export const memory = (): Ledger => {
  const records: Array<Record> = []
  return { records, append: (record) => void records.push(record) }
}

/**
 * A ledger in an NDJSON file. Each record is appended before the tool continues. The file survives a crash of the process, but not a loss of
 * power. Existing lines belong to the ledger. `records` reads the file.
 *
 * @category Constructors
 * @since 0.1.0
 */
export const file = (path: string): Ledger => ({
  get records() {
    return existsSync(path) ? parse(readFileSync(path, "utf8")) : []
  },
  append: (record) => {
    appendFileSync(path, `${JSON.stringify(record)}\n`)
  }
})

/**
 * The state of the world, derived from a ledger.
 *
 * @since 0.1.0
 */
export interface World {
  /** Keys of effects that happened and were not undone. */
  readonly holds: ReadonlySet<string>
  /** Keys that were undone, even if nothing had happened under them. The world refuses any later effect with such a key. */
  readonly tombstones: ReadonlySet<string>
}

/**
 * Derives the state of the world from records. This world keeps tombstones: an effect that arrives after its undo does not happen.
 *
 * @example
 * ```ts
 * import { Ledger } from "@toolscope/testing"
 *
 * const record = (what: Ledger.What, key: string): Ledger.Record => ({ call: "/a", attempt: 1, at: 0, what, key })
 * const { holds, tombstones } = Ledger.world([
 *   record("committed", "k1"),
 *   record("committed", "k2"),
 *   record("undone", "k2"),
 *   record("committed", "k2") // too late
 * ])
 * console.log([...holds], [...tombstones]) // => [ 'k1' ] [ 'k2' ]
 * ```
 *
 * @category Read results
 * @since 0.1.0
 */
export const world = (records: ReadonlyArray<Record>): World => {
  const holds = new Set<string>()
  const tombstones = new Set<string>()
  for (const { key, what } of records) {
    if (key === undefined) continue
    if (what === "committed" && !tombstones.has(key)) holds.add(key)
    if (what !== "undone") continue
    holds.delete(key)
    tombstones.add(key)
  }
  return { holds, tombstones }
}

const decodeRecord = Schema.decodeUnknownResult(Schema.fromJsonString(Record))

/**
 * Parses the text of a ledger. Ignores a last line without a line end, which a crash cut off. Throws for any other invalid line, and names its
 * number.
 *
 * @category Read results
 * @since 0.1.0
 */
export const parse = (ndjson: string): ReadonlyArray<Record> => {
  const lines = ndjson.split("\n")
  lines.pop()
  return lines.map((line, i) => {
    const record = decodeRecord(line)
    if (Result.isFailure(record)) throw new Error(`line ${i + 1} of the ledger is invalid: ${record.failure.message}`)
    return record.success
  })
}

/**
 * The ledger for all tools that run with this reference. Default: one ledger in memory for the whole process.
 *
 * @category Services
 * @since 0.1.0
 */
export const Current: Context.Reference<Ledger> = Context.Reference<Ledger>("@toolscope/testing/Ledger", {
  defaultValue: memory
})

/**
 * The ledger of the current fiber. Outside of a fiber, this is the default of {@link Current}.
 *
 * @category In a handler
 * @since 0.1.0
 */
export const current = (): Ledger => Context.get(currentFiberContext(), Current)

const currentFiberContext = (): Context.Context<never> => Fiber.getCurrent()?.context ?? Context.empty()

/**
 * Optional parts of a record. `key` defaults to the key of the attempt.
 *
 * @since 0.1.0
 */
export interface More {
  readonly key?: string
  readonly error?: string
  readonly detached?: true
  readonly stopped?: true
}

/**
 * Writes a record for one attempt.
 *
 * @since 0.1.0
 */
export type Writer = (what: What, more?: More) => void

/**
 * A writer for the current attempt, which writes to {@link Current}. Dies outside of a handler.
 *
 * @category In a handler
 * @since 0.1.0
 */
export const writer: Effect.Effect<Writer> = Effect.map(Attempt.current, (attempt) => writerFor(attempt))

/**
 * Writes one record for the current attempt. Dies outside of a handler.
 *
 * @category In a handler
 * @since 0.1.0
 */
export const write = (what: What, more?: More): Effect.Effect<void> => Effect.map(writer, (write) => write(what, more))

/**
 * A writer for promise tools. Call this before the first `await`, so that it finds the clock and the ledger of the fan-out. The writer itself
 * works at any time, even after the fan-out has ended.
 *
 * @example
 * ```ts
 * import { Contract, Fanout, Plan, Tool } from "@toolscope/core"
 * import { Ledger } from "@toolscope/testing"
 * import * as Effect from "effect/Effect"
 *
 * const ledger = Ledger.memory()
 * const Send = Tool.fromPromise("send", {
 *   contract: Contract.irreversible,
 *   execute: async (_, context) => {
 *     const write = Ledger.writerFor(context)
 *     await Promise.resolve()
 *     write("committed")
 *     return "sent"
 *   }
 * })
 * await Effect.runPromise(Effect.provideService(Fanout.run(Plan.call(Send)), Ledger.Current, ledger))
 * console.log(ledger.records.map(({ call, what }) => `${call} ${what}`)) // => [ '/ committed' ]
 * ```
 *
 * @category In a handler
 * @since 0.1.0
 */
export const writerFor = (
  attempt: Pick<Attempt.Attempt, "runId" | "call" | "attempt" | "idempotencyKey">,
  into?: Ledger
): Writer => {
  const context = currentFiberContext()
  const clock = Context.get(context, Clock.Clock)
  const ledger = into ?? Context.get(context, Current)
  const { attempt: attemptNumber, call, idempotencyKey, runId } = attempt
  return (what, more) => {
    ledger.append({
      run: runId,
      call,
      attempt: attemptNumber,
      key: idempotencyKey,
      at: clock.currentTimeMillisUnsafe(),
      what,
      ...more
    })
  }
}
