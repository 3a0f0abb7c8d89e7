/**
 * Runs chats under kills, lost answers and failing undos, and judges them by the ledger of their service.
 */
import { type Format, Inbox, type Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { createInterface } from "node:readline"
import { setTimeout as sleep } from "node:timers/promises"
import { keepIfFailed } from "../../../durable/test/chaos/evidence.ts"
import { listInbox } from "../../../durable/test/chaos/inbox.ts"
import { logAt } from "./log.ts"
import { type Sent, startService } from "./service.ts"

export interface Options {
  /** A file, or the URL of an empty PostgreSQL database. */
  readonly log: string
  readonly chats: number
  readonly kills: number
  readonly seed: number
  /** The number of workers that serve the chats at once. Each kill hits the oldest. Default 1. */
  readonly instances?: number
  readonly host?: "cluster" | "local"
  /** Restarts the database. Runs once, halfway through the kills. */
  readonly restart?: () => Promise<void>
}

const startWorker = (args: ReadonlyArray<string>) => {
  const argv = ["--no-warnings", "--conditions=@toolscope/source", `${import.meta.dirname}/worker.ts`, ...args]
  const child = spawn(process.execPath, argv, { stdio: ["ignore", "pipe", "inherit"] })
  const [exited, lines] = [once(child, "exit"), createInterface(child.stdout)[Symbol.asyncIterator]()]
  return {
    printed: async (line: string) => {
      if ((await lines.next()).value !== line) throw new Error(`the worker ended before it was ${line}`)
    },
    [Symbol.asyncDispose]: async () => {
      child.kill("SIGKILL")
      await exited
    }
  }
}

const entriesOf = (log: Log.Log, closed: boolean) => listInbox(log, { closed, kinds: ["doubt", "undo", "error"] })

const judge = (
  { ledger, requests, undos, yeses }: Awaited<ReturnType<typeof startService>>,
  reported: ReadonlyArray<Format.EffectReport>,
  entries: ReadonlyArray<Format.InboxEntry>
): ReadonlyArray<string> => {
  const remaining = ledger.filter(({ isUndone }) => !isUndone)
  const remains = (key: string | undefined) => remaining.some((change) => change.key === key)
  const isListed = (key: string) => entries.some((entry) => entry.key === key)
  const isStated = (key: string, ...states: ReadonlyArray<string>) =>
    reported.some((effect) => effect.key === key && states.includes(effect.state))
  const nameOf = ({ order, tool }: Sent) => `${tool} of order ${order}`
  const [byOrder, approved] = [Map.groupBy(remaining, nameOf), Map.groupBy(yeses.values(), nameOf)]
  // a keyed repeat may make the change that a probe has truly found missing
  const isRepeated = (key: string | undefined) => requests.filter((sent) => sent.key === key).length > 1
  const isOwnedByRepeat = (key: string) =>
    isRepeated(key) &&
    (isStated(key, "committed") || entries.some((entry) => entry.key === key && entry.kind === "doubt"))
  const isFalse = ({ closed, key }: Format.InboxEntry) => {
    // a booking that has happened may have been undone since
    if (closed?.as === "happened") return !ledger.some((change) => change.key === key)
    return closed !== undefined && remains(key) && !(closed.as === "notHappened" && isRepeated(key))
  }
  // the runtime leaves an undo to a person if it could remove a later booking of the same room
  const isOvertaken = (key: string | undefined) => {
    const undo = entries.find(
      (entry) => entry.key === key && entry.owner === "person" && entry.why?.includes("another write")
    )
    if (undo === undefined) return false
    const room: unknown = Object(undo.params).order
    const later = requests.slice(requests.findIndex((request) => request.key === key) + 1)
    // After a kill between the start of that booking and its request, only its entry or its undo shows that it has begun.
    const begun = [...undos, ...entries.map(({ key, params }) => ({ key, order: (Object(params) as Sent).order }))]
    const unsent = begun.filter((one) => !requests.some((sent) => sent.key === one.key))
    return [...later, ...unsent].some((one) => one.key !== key && one.order === room)
  }
  return [
    ...[...byOrder].flatMap(([what, { length }]) => {
      const allowed = approved.get(what)?.length ?? 0
      return length > 1 + allowed ? [`${what} was made ${length} times, with ${allowed} approvals`] : []
    }),
    ...entries.flatMap(({ key, kind }) =>
      kind === "error" && remains(key) && !isOwnedByRepeat(key!) ? [`${key} has happened, and pages nobody`] : []
    ),
    ...remaining.flatMap(({ key }) => (isStated(key, "committed") || isListed(key) ? [] : [`nobody knows of ${key}`])),
    ...reported.flatMap(({ key, state }) => {
      if (state === "compensated") return remains(key) ? [`${key} is reported as undone`] : []
      if (state === "committed") return ledger.some((one) => one.key === key) ? [] : [`${key} never happened`]
      return isListed(key) || isStated(key, "committed", "compensated") ? [] : [`${key} is ${state}, and has no entry`]
    }),
    ...entries.filter(isFalse).map(({ closed, key }) => `${key} was closed as ${closed!.as}`),
    ...entries.flatMap(({ closed, key, kind, tool, why }) =>
      closed === undefined && kind !== "error" && tool !== "mail" && !isOvertaken(key)
        ? [`${tool} ${key} is still open: ${why}`]
        : []
    ),
    ...remaining.flatMap(({ key, tool }) =>
      tool === "book" && !isOvertaken(key) ? [`the booking ${key} remains`] : []
    )
  ]
}

/** No change may be made twice without a yes. Only mails, which have no probe, and overtaken undos may stay open. */
export const chaos = async (options: Options) => {
  let { seed } = options
  const random = () => (seed = (Math.imul(seed, 1_664_525) + 1_013_904_223) >>> 0) / 2 ** 32
  using service = await startService(random)
  const run = { name: "chats", options, ledger: service }
  return await keepIfFailed(
    run,
    () => play(options, service, random),
    ({ violations }) => violations
  )
}

const play = async (
  { chats, host = "local", instances = 1, kills, log: place, restart }: Options,
  service: Awaited<ReturnType<typeof startService>>,
  random: () => number
) => {
  const args = [place, service.url, String(chats), host]
  const workers: Array<ReturnType<typeof startWorker>> = []
  const kill = async (count: number) => {
    for (const worker of workers.splice(0, count)) await worker[Symbol.asyncDispose]()
  }
  await using _ = { [Symbol.asyncDispose]: () => kill(instances) }
  const fill = async () => {
    // a start takes seconds, in which the other workers would finish all chats
    service.isOpen = false
    const started = Array.from({ length: instances - workers.length }, () => startWorker(args))
    workers.push(...started)
    for (const worker of started) await worker.printed("ready")
    service.isOpen = true
  }
  /** A fault while nothing happens would prove nothing, so we count those. */
  let idleFaults = 0
  const untilBusy = async () => {
    const before = service.ledger.length
    const busy = before + Math.ceil(6 * random())
    for (let waited = 0; service.ledger.length < busy && waited < 1_000; waited++) await sleep(5)
    if (service.ledger.length === before) idleFaults++
    await sleep(30 * random())
  }
  for (let i = 0; i < kills; i++) {
    await fill()
    if (restart !== undefined && i === kills >> 1) await untilBusy().then(restart)
    await untilBusy()
    await kill(1)
  }
  await fill()
  for (const worker of workers) await worker.printed("answered")
  service.isHealthy = true
  return await Effect.gen(function* () {
    const log = yield* logAt(place)
    const isWorking = Effect.map(entriesOf(log, false), (open) => open.some(({ owner }) => owner === "runtime"))
    for (let waited = 0; waited < 180 && (yield* isWorking); waited++) yield* Effect.sleep("1 second")
    const entries = [...(yield* entriesOf(log, false)), ...(yield* entriesOf(log, true))]
    const runs = yield* Effect.forEach(yield* log.sessions, ({ id }) => Session.runs(log, id))
    const reported = runs.flat().flatMap(({ report }) => report.calls.flatMap(({ effects }) => effects))
    const ends = Map.groupBy(entries, ({ closed }) => closed?.through ?? "open")
    return {
      violations: judge(service, reported, entries),
      changes: service.ledger.length,
      approvals: service.yeses.size,
      faults: service.faults,
      idleFaults,
      givenUp: (yield* Inbox.list(log, { kinds: ["stalled"] })).items.length,
      entries: Object.fromEntries([...ends].map(([how, { length }]) => [how, length]))
    }
  }).pipe(Effect.scoped, Effect.runPromise)
}
