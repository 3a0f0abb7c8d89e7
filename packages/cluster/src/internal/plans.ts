/**
 * The program of `toolscope serve`: runs one plan document.
 */
import * as Fanout from "@toolscope/core/Fanout"
import type * as Inbox from "@toolscope/core/Inbox"
import { noteReportAsResult } from "@toolscope/core/internal/shared/reports"
import * as PlanDocument from "@toolscope/core/PlanDocument"
import * as Report from "@toolscope/core/Report"
import type * as Tool from "@toolscope/core/Tool"
import * as Questions from "@toolscope/core/Questions"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import * as Metric from "effect/Metric"
import { PlanRequest, Refused, ReportJson } from "../Api.ts"
import * as Program from "../Program.ts"
import type { Runner } from "../Runner.ts"
import { servesPlans } from "./definition.ts"
import { unpack } from "./document.ts"

const schemas = { input: PlanRequest, success: ReportJson, failure: Refused, [servesPlans]: true }

export const Plans = Program.make("ToolscopePlan", schemas)

/** Counts a run again whenever a client asks for its report again. */
const runs = Metric.counter("toolscope_runs", { description: "Plans that have ended, by status", incremental: true })

type Tools = ReadonlyArray<Tool.Tool<string, any, any, any, never>>

/** `JSON.stringify` runs out of stack after a few thousand levels. */
const maxDepth = 500

const isDeeperThan = (levels: number, json: unknown): boolean =>
  typeof json === "object" &&
  json !== null &&
  (levels === 0 || Object.values(json).some((child) => isDeeperThan(levels - 1, child)))

export const checkDepth = (what: string, values: ReadonlyArray<unknown>): Effect.Effect<void, Refused> => {
  if (!values.some((json) => isDeeperThan(maxDepth, json))) return Effect.void
  const message = `${what} is nested too deeply: at most ${maxDepth} levels`
  return Effect.fail(new Refused({ faults: [{ pointer: "", _tag: "BadShape", message }] }))
}

/** Checks a plan against the tools of this process. */
export const decode = (document: unknown, tools: Tools, options?: PlanDocument.Options) =>
  Effect.andThen(checkDepth("the document", [document]), () =>
    Effect.mapError(PlanDocument.decode(document, tools, options), ({ faults }) => new Refused({ faults }))
  )

export const layer = (
  tools: Tools,
  onReport?: (report: Report.Report) => void,
  inbox: Inbox.Options = {}
): Layer.Layer<never, never, Runner> =>
  Plans.layer(
    ({ approve, document, longIntegers, ...approvals }) =>
      Effect.gen(function* () {
        // a runner with other tools may have accepted the plan
        const { plan, settings } = yield* decode(unpack({ document, longIntegers }), tools)
        const approval = approve === undefined ? {} : { approval: approve }
        const handle = yield* Effect.mapError(
          Fanout.start(plan, { ...settings, ...approval, ...approvals }),
          ({ faults }) => new Refused({ faults })
        )
        const whole = yield* Effect.tap(handle.report, noteReportAsResult)
        yield* Effect.ignore(Effect.try(() => onReport?.(whole)))
        const report = Report.toJson(whole)
        yield* Metric.update(Metric.withAttributes(runs, { status: report.status }), 1)
        return report
      }).pipe(Effect.scoped, Effect.provide(Questions.suspend)),
    { tools, inbox }
  )
