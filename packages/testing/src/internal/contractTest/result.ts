/**
 * The result of a contract test, as data and as text.
 */
import { Contract } from "@toolscope/core"
import { checks, checksFor, type Name } from "./checks.ts"
import { didSucceed, type Evidence } from "./evidence.ts"
import type { Judgement } from "./judgement.ts"
import { didChange } from "./judgeEffects.ts"
import { describeSecondUndo } from "./judgeUndos.ts"
import type { Subject } from "./stage.ts"
import { formatMillis } from "./wording.ts"

/** A check and its result. `tried` is the number of runs that it examined. */
export type Check = { readonly name: Name; readonly means: string } & Judgement

export interface Result {
  readonly tool: string
  readonly contract: Contract.Data
  /** True if no check failed. Some may not have been tried. */
  readonly passed: boolean
  /** The checks that apply to the contract. */
  readonly checks: ReadonlyArray<Check>
  readonly stops: {
    /** The number of stopped runs. */
    readonly tried: number
    /** The stopped runs after which the world had changed. */
    readonly acted: number
    /** With `commit: "marked"`: the runs that were stopped before a commit, during one, and after one. */
    readonly gate?: { readonly before: number; readonly inside: number; readonly after: number }
    /** True if we stopped testing because the tool was left behind again and again. */
    readonly gaveUp: boolean
  }
  /** Milliseconds of the undisturbed run, and from a stop to the end. The latter is missing if no stopped run has ended. */
  readonly millis: {
    readonly undisturbed: number
    readonly stopped?: { readonly median: number; readonly max: number }
  }
  /** Observations that are not faults. */
  readonly notes: ReadonlyArray<string>
}

export const judgeEvidence = (tool: string, evidence: Evidence, subject: Subject): Result => {
  const { contract, stopped, undisturbed } = evidence
  const succeedsUndisturbed = didSucceed(undisturbed.result)
  const judgedChecks = checksFor(contract, subject).map((name): Check => {
    const { judge, means } = checks[name]
    const judgement: Judgement =
      succeedsUndisturbed || name === "success"
        ? judge(evidence, subject)
        : { status: "notTried", why: "the tool does not succeed, even without a stop" }
    return { name, means, ...judgement }
  })
  const stopLatencies = stopped.flatMap(({ result }) => result.millisFromStopToEnd ?? []).sort((a, b) => a - b)
  const countStopsInPhase = (wanted: "before" | "inside" | "after") =>
    // a stop between the intent and the gate counts as before the gate
    stopped.filter(({ result }) => (result.hasPassedGate ? result.phase : "before") === wanted).length
  const isMarked = contract.effect !== "none" && contract.commit === "marked"
  return {
    tool,
    contract: Contract.toData(contract),
    passed: judgedChecks.every(({ status }) => status !== "failed"),
    checks: judgedChecks,
    stops: {
      tried: stopped.length,
      acted: stopped.filter(didChange).length,
      ...(isMarked
        ? {
            gate: {
              before: countStopsInPhase("before"),
              inside: countStopsInPhase("inside"),
              after: countStopsInPhase("after")
            }
          }
        : {}),
      gaveUp: evidence.gaveUp
    },
    millis: {
      undisturbed: undisturbed.result.durationMillis,
      ...(stopLatencies.length === 0
        ? {}
        : { stopped: { median: stopLatencies[Math.floor(stopLatencies.length / 2)]!, max: stopLatencies.at(-1)! } })
    },
    notes: describeSecondUndo(evidence)
  }
}

/** The message of a failed check: what was declared, what was seen, and what to do. `undefined` for other checks. */
export const formatFailedCheck = (tool: string, check: Check): string | undefined =>
  check.status === "failed"
    ? [
        `${tool}: ${check.name}: ${check.means}`,
        `  declared  ${check.declared}`,
        `  seen      ${check.seen}`,
        `  to do     ${check.todo}`
      ].join("\n")
    : undefined

const formatContract = ({ asserted: _, effect, ...rest }: Contract.Data): string =>
  [
    `effect ${effect}`,
    ...Object.entries(rest).map(([key, value]) => `${key} ${typeof value === "string" ? value : JSON.stringify(value)}`)
  ].join(", ")

const statusLabels = { passed: "passed", failed: "FAILED", notTried: "not tried" } as const

const formatCheck = (check: Check, width: number): ReadonlyArray<string> => {
  const line = `  ${statusLabels[check.status].padEnd(9)}  ${check.name.padEnd(width)}  ${check.means}`
  const indent = " ".repeat(15 + width)
  switch (check.status) {
    case "passed":
      return [line]
    case "notTried":
      return [line, `${indent}(${check.why})`]
    case "failed":
      return [
        line,
        `${indent}declared: ${check.declared}`,
        `${indent}seen: ${check.seen}`,
        `${indent}to do: ${check.todo}`
      ]
  }
}

export const show = ({ checks, contract, millis, notes, stops, tool }: Result): string => {
  const width = Math.max(...checks.map(({ name }) => name.length))
  const stopsText =
    stops.gate === undefined
      ? `${stops.acted} after a change`
      : `${stops.gate.before} before a commit, ${stops.gate.inside} in one, ${stops.gate.after} after one`
  const stopLatency = millis.stopped
  return [
    `${tool}: ${formatContract(contract)}`,
    ...checks.flatMap((check) => formatCheck(check, width)),
    `  stopped ${stops.tried} times (${stopsText})${stops.gaveUp ? "; we gave up because it was left behind too often" : ""}`,
    `  took ${formatMillis(millis.undisturbed)} without a stop${stopLatency === undefined ? "" : `; ended at most ${formatMillis(stopLatency.max)} after a stop (median ${formatMillis(stopLatency.median)})`}`,
    ...notes.map((note) => `  note: ${note}`)
  ].join("\n")
}
