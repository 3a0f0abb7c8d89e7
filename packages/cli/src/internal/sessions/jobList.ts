/**
 * `toolscope sessions list --program`: the pages of `Program.list`. It prints no input and no result, because only their schemas
 * know which parts are secret.
 */
import type { Program } from "@toolscope/cluster"
import type { SqlLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import type { ListFlags } from "../args/sessionsArguments.ts"
import { fault, Refusal } from "../refusal.ts"
import { oneLine, table } from "../terminal/text.ts"
import { orRefuse } from "./logs.ts"
import type { Printed } from "./printed.ts"
import { nextPageLine } from "./sessionList.ts"

export const asksForJobs = ({ owner, program, status }: ListFlags): boolean =>
  (program ?? status ?? owner) !== undefined

const findMistake = (flags: ListFlags): string | undefined => {
  if (flags.program === undefined) return "--status and --owner need --program NAME. For other sessions, use --state"
  const other = (["tool", "outcome", "state", "since", "before"] as const).find((name) => flags[name] !== undefined)
  if (other !== undefined) return `--${other} does not go with --program, whose filters are --status and --owner`
  if (flags.owner === "") return "--owner needs the id of a user"
  const isPlace = flags.after === undefined || /^\d{1,15}$/.test(flags.after)
  return isPlace ? undefined : `--after ${flags.after}: copy the value that the previous page has printed`
}

const describeWait = (job: Program.Status<unknown, unknown, unknown>): string => {
  if (job._tag === "AwaitsAnswer") return job.questions.map(({ id }) => id).join(", ")
  if (job._tag === "AwaitsSignal") return job.signals.join(", ")
  if (job._tag === "AwaitsChildren") return job.children.map(({ id }) => id).join(", ")
  return "why" in job ? job.why : ""
}

export const printJobs = Effect.fnUntraced(function* (
  flags: ListFlags,
  target: string,
  log: SqlLog.SqlLog
): Effect.fn.Return<Printed, Refusal> {
  const mistake = findMistake(flags)
  if (mistake !== undefined) return yield* new Refusal({ faults: [fault(mistake, "BadUsage")] })
  const { listJobsInLog, maxLimit } = yield* Effect.promise(() => import("@toolscope/cluster/internal/shared/jobs"))
  const { limit = Infinity, owner, program, status } = flags
  const filter = { status: status as Program.ListOptions["status"], ...(owner !== undefined && { owner }) }
  const jobs: Array<{ readonly id: string; readonly status: string; readonly waitsFor: string }> = []
  let after = flags.after === undefined ? undefined : Number(flags.after)
  do {
    const options = { ...filter, after, limit: Math.min(maxLimit, limit - jobs.length) }
    const { items, next, unreadable } = yield* orRefuse(target, listJobsInLog(log, program!, options))
    jobs.push(...items.map((job) => ({ id: job.id, status: job._tag, waitsFor: describeWait(job) })))
    jobs.push(
      ...unreadable.map(({ reason, session }) => ({ id: session, status: "Unreadable", waitsFor: reason.message }))
    )
    after = next
  } while (after !== undefined && jobs.length < limit)

  const next = after?.toString()
  const more = next === undefined ? "" : `more jobs: ${nextPageLine(flags, next)}\n`
  const rows = jobs.map(({ id, status, waitsFor }) => [oneLine(id), status, oneLine(waitsFor)])
  return {
    json: { jobs, ...(next !== undefined && { next }) },
    text: rows.length === 0 ? "no jobs\n" : table(["job", "status", "waits for"], rows) + more
  }
})
