/**
 * `resume`: a snapshot from start to report.
 *
 * A *snapshot* is the state of a suspended run as JSON, and the *replies* are the answers and denials with which it
 * continues.
 */
import * as Fanout from "@toolscope/core/Fanout"
import * as Effect from "effect/Effect"
import { checkOptions } from "../arguments.ts"
import type { Plan } from "../plan/plan.ts"
import { checkFanout, checkTools, fanoutOptionNames, pick, preparePlan } from "../run/fanout.ts"
import { checkTopLevelOptions, topLevelOptionNames, provideTopLevelServices } from "../run/topLevel.ts"
import { refusedReport } from "../run/plainReport.ts"
import type { Report } from "../run/report.ts"
import type { RunOptions } from "../run/runTypes.ts"
import { checkReplies, fromSnapshot, replyOptionNames, runIdOf } from "./resuming.ts"
import type { ResumeAnswers } from "./snapshot.ts"

/**
 * The options of `resume`. A setting that you omit keeps the value in the snapshot, and `concurrency` always does.
 *
 * @deprecated Store the run in a log: see the option `session` of `run`.
 * @since 0.1.0
 */
export interface ResumeOptions extends Omit<RunOptions, "runId" | "session" | "abandon">, ResumeAnswers {}

/**
 * Continues the `snapshot` of a suspended run, with the same plan and tools, and returns its report. Calls that have
 * ended do not run again. A handler that has asked runs again from its top, and gets its earlier answers and the values
 * of its earlier commits.
 *
 * A snapshot is resumed once. The promise rejects with a `SnapshotError`, or with a `QuestionError` if a reply names no
 * open question; nothing was claimed or started then. If a question rejects its answer, it stays open, and the `refused`
 * of the report says why.
 *
 * @example
 * ```ts
 * import { call, contract, resume, run, tool } from "@toolscope/promise"
 *
 * const mail = tool({ name: "mail", contract: contract.irreversible, approval: "always", execute: async () => "sent" })
 * const today = await run(call(mail))
 * if (today.status !== "suspended") throw new Error(today.status)
 * const answers = { [today.questions[0]!.id]: true }
 * const later = await resume(call(mail), today.snapshot, { tools: [mail], answers })
 * console.log(later.value) // => sent
 * ```
 *
 * @deprecated Store the run in a log: see the option `session` of `run`.
 * @category Deprecated
 * @since 0.1.0
 */
export const resume: {
  <A, O>(plan: Plan<A, O>, snapshot: unknown, options: ResumeOptions): Promise<Report<A>>
  (plan: unknown, snapshot: unknown, options: ResumeOptions): Promise<Report>
} = async (plan: unknown, json: unknown, options: ResumeOptions): Promise<any> => {
  const optionNames = new Set([
    ...fanoutOptionNames.filter((name) => name !== "abandon"),
    ...topLevelOptionNames,
    ...replyOptionNames
  ])
  checkOptions("resume()", options, [...optionNames])
  checkTools("resume()", options.tools)
  checkTopLevelOptions("resume()", options)
  checkFanout("resume()", options)
  checkReplies("resume()", options)
  const report = fromSnapshot(json, options, (snapshot) =>
    Effect.flatMap(preparePlan(plan, options.tools, options), ({ plan, settings, toPlainReport }) =>
      Effect.flatMap(
        Fanout.startFrom(plan, snapshot, { ...settings, ...pick(options, ["signal", ...replyOptionNames]) }),
        ({ report }) => Effect.map(report, toPlainReport)
      )
    ).pipe(Effect.catchTag("PlanError", (error) => Effect.succeed(refusedReport(runIdOf(json), error))))
  )
  return Effect.runPromise(provideTopLevelServices(Effect.scoped(report), options))
}
