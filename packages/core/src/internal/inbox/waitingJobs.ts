/**
 * The entries of a job that waits for its writes (`job/inbox/waits.ts`), and the verdicts that they accept.
 *
 * - **The job settles its own doubts** while it tries again, because it has the tools and services. The worker leaves them alone.
 * - **An early "no" proves nothing.** While a request may still land, nobody is alerted, and nobody can close it as not happened.
 * - **A job that waits is not abandoned.** Its `stuck` record lists it, unless its writes are with a person already.
 * - **One alert for a failed undo.** If the job has died of it, the job's own alert waits until the undo's entry is closed.
 */
import type { Json } from "effect/Schema"
import { isCallError } from "../../CallError.ts"
import type { InboxEntry } from "../../Format.ts"
import { describeIssues } from "../data/json/codec.ts"
import { omitUndefined } from "../data/json/json.ts"
import { findHandBack } from "../job/inbox/waits.ts"
import { neverMillis, overdueAfterMillis, type Row } from "../log/inbox/inboxIndex.ts"
import type { InboxRecords, Wait, WriteWait } from "../log/inbox/records.ts"
import { callId } from "../run/unsettledWrites.ts"
import { findJsonSchemaIssues } from "../tool/approvalAnswer.ts"
import { listCalls } from "./finals.ts"
import type { History, UnsettledWrite, StoredCall } from "./history.ts"
import { firstAlertName, isStuckJob } from "./unfinished.ts"

type Item = Row & { readonly pendingNotification?: string; readonly unsettledWrite?: UnsettledWrite }

export interface WaitingJob {
  readonly session: string
  readonly serviceName: string
  readonly history: History
  readonly records: InboxRecords
  readonly wait: Wait
  readonly describeCall: (call: StoredCall) => Pick<InboxEntry, "call" | "params" | "runId" | "session" | "tool">
  /** The earliest time for the next claim on an entry. */
  readonly nextClaimTime: (id: string) => number
}

export const findAwaitedWrite = (wait: Wait | undefined, id: string): WriteWait | undefined =>
  wait?.writes.find(({ entry }) => entry === id)

/** When the request of a write can no longer arrive, or `Infinity` while its attempt still runs. */
const findLandingTime = (records: InboxRecords, { call, inFlight }: WriteWait, now: number): number =>
  inFlight === undefined ? 0 : records.quietSince([call], inFlight.since, false, now) + inFlight.millis

/** Makes an entry from a wait alone, for a write that the ticks no longer show as in doubt. */
const makeItemOfWait = (
  job: Omit<WaitingJob, "nextClaimTime">,
  { call: id, entry, key, why }: WriteWait
): ReadonlyArray<Item> => {
  const { history, serviceName, records, session, wait } = job
  const storedCall = listCalls(history).find(
    ({ call, storedRun }) => callId(session, storedRun.run.opening.place, call.spec.index) === id
  )
  if (storedCall === undefined || entry === undefined || key === undefined) return []
  const fields = { id: entry, kind: "doubt", ...job.describeCall(storedCall), at: wait.since, key, error: why } as const
  const closed = records.closingOf(entry)
  const idleRow = { keeper: serviceName, personAt: neverMillis, expiresAt: neverMillis, due: neverMillis }
  return closed === undefined
    ? [{ ...idleRow, state: "open", entry: { ...fields, owner: "person" } }]
    : [{ ...idleRow, state: "closed", entry: { ...fields, owner: "nobody", closed } }]
}

/**
 * The ticks lack the end of a held attempt, and show no doubt once the job has continued. So its waits supply the error
 * of an entry, and the whole of one that somebody has closed.
 */
export const withEarlierWaits = <I extends Item>(
  job: Omit<WaitingJob, "nextClaimTime" | "wait">,
  items: ReadonlyArray<I>
): ReadonlyArray<I | Item> => {
  const { records } = job
  const writes = records.listInOrder("waits", "job").flatMap((wait) => wait.writes.map((write) => ({ wait, write })))
  const ofDoubts = writes.filter(({ write }) => write.key !== undefined)
  if (ofDoubts.length === 0) return items
  const errorsByKey = new Map(ofDoubts.flatMap(({ write }) => (write.hasHappened ? [] : [[write.key, write.why]])))
  const withError = (item: I): I => {
    if (item.unsettledWrite === undefined) return item
    const { key, kind } = item.entry
    const error = item.unsettledWrite.call.lastError
    const lacksError = error === undefined || (isCallError(error) && error.reason._tag === "ProcessEnded")
    const why = kind === "doubt" && lacksError ? errorsByKey.get(key) : undefined
    return why === undefined ? item : { ...item, entry: { ...item.entry, error: why } }
  }
  const listed = new Set(items.map(({ entry }) => entry.id))
  const closed = new Map(
    ofDoubts.flatMap((one) => {
      const id = one.write.entry!
      return listed.has(id) || records.closingOf(id) === undefined ? [] : [[id, one] as const]
    })
  )
  return [
    ...items.map(withError),
    ...[...closed.values()].flatMap(({ wait, write }) => makeItemOfWait({ ...job, wait }, write))
  ]
}

const awaitedResultReasons = {
  known: "its job waits for its result",
  inDoubt: "its job waits for a verdict, and for its result if it has happened"
}

const describeAwaitedVerdict = ({ hasHappened, needsResult }: WriteWait): string => {
  if (needsResult !== true) return "its job waits for a verdict"
  return hasHappened === true ? awaitedResultReasons.known : awaitedResultReasons.inDoubt
}

/** Whether a person who closes this entry as happened must supply a result. */
export const awaitsResult = ({ why = "" }: InboxEntry): boolean => Object.values(awaitedResultReasons).includes(why)

/** Says who must act on the open entry of a write for which the job waits. */
const assignAwaitedWrite = <I extends Item>(job: WaitingJob, item: I, write: WriteWait): I => {
  const { nextClaimTime, records, wait } = job
  const { pendingNotification: _notification, ...row } = item
  const { canRetry: _canRetry, nextTry: _nextTry, why: _why, ...fields } = item.entry
  const entry = { ...fields, error: write.why }
  const nextTry = write.needsPerson ? undefined : (wait.next ?? findHandBack(records)?.at)
  if (nextTry !== undefined) {
    const personAt = nextTry + overdueAfterMillis
    return { ...row, due: neverMillis, personAt, entry: { ...entry, owner: "runtime", nextTry } } as Item as I
  }
  const why = describeAwaitedVerdict(write)
  // each hand-back of the job gives a new alert
  const handBackCount = write.needsPerson ? 0 : records.all("retry", "job").length
  const alert = handBackCount === 0 ? firstAlertName : `job${handBackCount}`
  const landsAt = write.inFlight === undefined ? 0 : Math.ceil(write.inFlight.since + write.inFlight.millis)
  const notification =
    records.get("told", entry.id, alert) === undefined
      ? { pendingNotification: alert, due: Math.max(entry.at, landsAt, nextClaimTime(entry.id)) }
      : { due: neverMillis }
  const personEntry = { ...entry, owner: "person", why, canRetry: !write.needsPerson }
  return { ...row, ...notification, personAt: entry.at, entry: personEntry } as Item as I
}

const readAdvice = ". To let the code go on without a read, give it an Effect.timeout, or give its call a retry"

const describeStandstill = ({ next, writes }: Wait): string => {
  const state = next === undefined ? "the runtime has stopped trying" : "its job has waited long, and keeps trying"
  return writes.some(({ needsPerson, onlyReads }) => onlyReads === true && !needsPerson) ? state + readAdvice : state
}

/** The names of all that is away, unless the job waits for a verdict alone (`outages.ts`). */
const findOutage = ({ writes }: Wait): string | undefined => {
  const names = writes.flatMap(({ entry, needsPerson, outage }) => (needsPerson && entry ? [] : (outage ?? [])))
  return names.length === 0 ? undefined : [...new Set(names)].sort().join(", ")
}

/** The stored name for a job's silence behind an older entry. It lasts until the job's next wait. */
export const silenceName = (records: InboxRecords): string => `behind${records.all("waits", "job").length}`

/** Lets a person hand the job back, and shows that they have until it has run. */
const assignStuckJob = <I extends Item>({ records, wait }: WaitingJob, item: I): I => {
  const handBack = findHandBack(records)
  if (handBack === undefined) {
    const why = item.entry.owner === "person" ? describeStandstill(wait) : undefined
    const entry = {
      ...item.entry,
      ...omitUndefined({ why, outage: findOutage(wait), nextTry: wait.for === "service" ? wait.next : undefined }),
      canRetry: true
    }
    const isSilent = records.get("told", entry.id, silenceName(records)) !== undefined
    return { ...(isSilent ? withoutAlert(item) : item), entry }
  }
  const { pendingNotification: _notification, ...row } = item
  const { why: _why, ...entry } = item.entry
  const personAt = handBack.at + overdueAfterMillis
  return {
    ...row,
    due: neverMillis,
    personAt,
    entry: { ...entry, owner: "runtime", nextTry: handBack.at }
  } as Item as I
}

/** The error of a scope names the key of each write that it could not undo. */
const hasDiedOfOpenUndo = ({ next, why }: Wait, items: ReadonlyArray<Item>): boolean =>
  next === undefined &&
  items.some(({ entry: { closed, key, kind } }) => kind === "undo" && !closed && key !== undefined && why.includes(key))

const withoutAlert = <I extends Item>({ pendingNotification: _notification, ...row }: I): I =>
  ({ ...row, due: neverMillis }) as Item as I

/** Applies the rules above to all items of a session. */
export const applyWait = <I extends Item>(job: WaitingJob, items: ReadonlyArray<I>): ReadonlyArray<I | Item> => {
  const { wait } = job
  const isListed = ({ entry: id }: WriteWait): boolean => items.some(({ entry }) => entry.id === id)
  const resultItems = wait.writes
    .filter((write) => write.hasHappened === true && !isListed(write))
    .flatMap((write) => makeItemOfWait(job, write))
  return [...items, ...resultItems].flatMap((item) => {
    const { entry } = item
    if (entry.closed !== undefined) return [item]
    if (isStuckJob(entry)) return [assignStuckJob(job, hasDiedOfOpenUndo(wait, items) ? withoutAlert(item) : item)]
    if (entry.review === "unfinished") return []
    const write = findAwaitedWrite(wait, entry.id)
    return [write === undefined ? item : assignAwaitedWrite(job, item, write)]
  })
}

/** Says why the job that waits for this write cannot use a person's verdict, if it cannot. */
export const explainUnusableVerdict = (
  { id, tool }: InboxEntry,
  write: WriteWait,
  { result, verdict }: { readonly verdict: string; readonly result: Json | undefined },
  records: InboxRecords,
  now: number
): string | undefined => {
  if (verdict === "notHappened") {
    if (write.hasHappened === true)
      return `the write of entry ${id} is known to have happened: close it as happened with its result, or stop its job`
    const landsAt = findLandingTime(records, write, now)
    if (landsAt === Infinity)
      return `the call of entry ${id} still runs, and may yet act: check again once it has ended`
    if (now < landsAt)
      return `the request of entry ${id} may still arrive for ${Math.ceil((landsAt - now) / 1_000)} s, and its job would send it again: check again after that`
    return undefined
  }
  if (verdict !== "happened" || write.needsResult !== true) return undefined
  const expected = write.schema === undefined ? "" : `. Its JSON Schema is ${JSON.stringify(write.schema)}`
  if (result === undefined)
    return `the job of entry ${id} continues with what ${tool} has returned: pass that as the result${expected}`
  const issues = write.schema === undefined ? [] : findJsonSchemaIssues(write.schema, result)
  return issues.length === 0
    ? undefined
    : `${tool} cannot have returned this result: ${describeIssues(issues)}${expected}`
}
