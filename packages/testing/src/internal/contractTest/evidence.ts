/**
 * Collects the evidence about a tool. Runs it without a stop, stopped at every point, again under the same key, undone, and with provoked
 * errors. Looks at the world before and after each run. Judges nothing.
 *
 * A run's `before`, `after` and `later` are snapshots of the user's world: before the call, at its end, and after a
 * pause.
 */
import { Commit, Contract, Fanout, Plan, Tool } from "@toolscope/core"
import { gateRefusesFoundAdvice, isFound } from "@toolscope/core/internal/shared/tools"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type { ContractTestError } from "./error.ts"
import type { RunOptions, RunResult, Stop } from "./toolRunner.ts"
import { chooseStopPoints } from "./points.ts"
import { failAsWorldFailed, onFreshStage, type Provocation, type Snapshot, type Stage, type Subject } from "./stage.ts"

type Gathering<A> = Effect.Effect<A, ContractTestError, any>

/** The answer of a probe, or the reason why it gave none. */
export type ProbeAnswer = "yes" | "no" | { readonly failed: string }

/** One run of the tool in its own world. */
export interface ObservedRun {
  readonly result: RunResult
  readonly before: Snapshot
  /** The world after the fan-out had closed. `later`: the world after a while. */
  readonly after: Snapshot
  readonly later: Snapshot
  readonly probed?: ProbeAnswer
  /** A second run with the same parameters, which was not stopped. */
  readonly repeated?: { readonly result: RunResult; readonly after: Snapshot }
}

/** A run whose effects were undone. */
export interface UndoneRun {
  readonly result: RunResult
  readonly before: Snapshot
  readonly after: Snapshot
}

/** A direct call of `compensate`. */
export interface DirectUndoCall {
  readonly error: string | undefined
  readonly before: Snapshot
  readonly after: Snapshot
}

export interface Evidence {
  /** The name of the tool. */
  readonly tool: string
  readonly contract: Contract.Contract
  readonly drives: Tool.Any["drives"]
  /** Milliseconds within which the tool must end after a stop. */
  readonly within: number
  readonly undisturbed: ObservedRun
  readonly stopped: ReadonlyArray<ObservedRun>
  /** A run in which we looked at the world at each gate. */
  readonly runWithGateSnapshots: ObservedRun | undefined
  readonly provoked: ReadonlyArray<{
    readonly tag: string
    readonly provocation: Provocation
    readonly run: ObservedRun
  }>
  readonly undone: ReadonlyArray<UndoneRun>
  /** The undo of provoked errors that left an effect in doubt. */
  readonly undoneFailures: ReadonlyArray<UndoneRun & { readonly tag: string; readonly acted: boolean }>
  /** The undo of an effect that never happened. */
  readonly undoOfNothing: DirectUndoCall | undefined
  /** A second undo of the same effect. */
  readonly undoneTwice: DirectUndoCall | undefined
  /** Runs of the tool after the undo of its key. */
  readonly runsAfterUndo: ReadonlyArray<DirectUndoCall & { readonly undone: "nothing" | "effect" }>
  /** The probe's answer about a key that was never used. */
  readonly answerForUnusedKey: ProbeAnswer | undefined
  /** True if we stopped testing because the tool was left behind again and again. */
  readonly gaveUp: boolean
}

/** A tool that was left behind this often will not end at the other points either. */
const maxLeftBehindRuns = 3

export const didSucceed = ({ call }: RunResult): boolean => call.outcome._tag === "Succeeded"

export const gatherEvidence = (subject: Subject): Gathering<Evidence> =>
  Effect.gen(function* () {
    const firstStage = yield* onFreshStage(subject, (stage) =>
      Effect.gen(function* () {
        const answerForUnusedKey = yield* askProbe(stage, subject)
        const run = yield* runAndObserve(stage, {}, subject)
        const { contract, drives, name } = stage.tool
        return { run, answerForUnusedKey, contract, drives, name, within: stage.within }
      })
    )
    const { contract, drives, run: undisturbed } = firstStage
    const evidence: Evidence = {
      tool: firstStage.name,
      contract,
      drives,
      within: firstStage.within,
      undisturbed,
      answerForUnusedKey: firstStage.answerForUnusedKey,
      stopped: [],
      runWithGateSnapshots: undefined,
      provoked: [],
      undone: [],
      undoneFailures: [],
      undoOfNothing: undefined,
      undoneTwice: undefined,
      runsAfterUndo: [],
      gaveUp: false
    }
    if (!didSucceed(undisturbed.result)) return evidence
    // the first run may be slow, so the points for stops come from a second one
    const warmRun = yield* onFreshStage(subject, (stage) => stage.runTool({}))
    const { gaveUp, stopped } = yield* runWithStops(subject, chooseStopPoints(warmRun, subject.stops))
    const provoked = yield* provokeFailures(subject)
    const hasSideEffects = contract.effect !== "none"
    const isMarked = hasSideEffects && contract.commit === "marked"
    const compensate = hasSideEffects ? contract.compensate : undefined
    return {
      ...evidence,
      stopped,
      gaveUp,
      runWithGateSnapshots: isMarked
        ? yield* onFreshStage(subject, (stage) =>
            runAndObserve(stage, { snapshotAtGate: true }, subject, { skipProbeAndRepeat: true })
          )
        : undefined,
      provoked,
      ...(compensate === undefined
        ? {}
        : yield* gatherUndoEvidence(subject, { stopped, provoked }, typeof compensate === "function"))
    }
  })

/** Runs the tool and looks at the world before and after. If the contract has a probe or allows repetition, tries these too. */
const runAndObserve = (
  stage: Stage,
  runOptions: RunOptions,
  subject: Subject,
  options: { readonly skipProbeAndRepeat?: boolean } = {}
): Gathering<ObservedRun> =>
  Effect.gen(function* () {
    const { contract } = stage.tool
    const before = yield* stage.takeSnapshot
    const result = yield* stage.runTool(runOptions)
    const after = yield* stage.takeSnapshot
    yield* stage.awaitDetachedWork
    const later = yield* stage.takeSnapshot
    const run = { result, before, after, later }
    if (options.skipProbeAndRepeat === true || contract.effect === "none") return run
    const probed = yield* askProbe(stage, subject)
    const probeEvidence = probed === undefined ? {} : { probed }
    if (contract.repeat === "never" || result.call.leftBehind) return { ...run, ...probeEvidence }
    const repeat = Effect.fnUntraced(function* (runOptions: RunOptions) {
      const result = yield* stage.runTool(runOptions)
      yield* stage.awaitDetachedWork
      return { result, after: yield* stage.takeSnapshot }
    })
    // a naturally repeatable tool needs no key
    if (contract.repeat === "natural")
      return { ...run, ...probeEvidence, repeated: yield* repeat({ key: `${stage.key}-again` }) }
    // Both a retry and a new call may reuse the key, so try both. If the retry has already changed the world after a
    // success, skip the new call and judge that write.
    const retried = yield* repeat({ isRetry: true })
    const hasChanged = didSucceed(result) && !Equal.equals(later, retried.after)
    return { ...run, ...probeEvidence, repeated: hasChanged ? retried : yield* repeat({}) }
  }).pipe(Effect.tap(() => stage.awaitLeftBehind))

const runWithStops = (
  subject: Subject,
  points: ReadonlyArray<Stop>
): Gathering<{ readonly stopped: ReadonlyArray<ObservedRun>; readonly gaveUp: boolean }> =>
  Effect.gen(function* () {
    const stopped: Array<ObservedRun> = []
    let leftBehindCount = 0
    for (const stop of points) {
      const run = yield* onFreshStage(subject, (stage) => runAndObserve(stage, { stop }, subject))
      if (run.result.moment === undefined) continue
      stopped.push(run)
      if (run.result.call.leftBehind && ++leftBehindCount === maxLeftBehindRuns) return { stopped, gaveUp: true }
    }
    return { stopped, gaveUp: false }
  })

const provokeFailures = (subject: Subject): Gathering<Evidence["provoked"]> =>
  Effect.forEach(
    Object.entries(subject.failures).flatMap(([tag, provocation]) =>
      provocation === "believed" ? [] : [{ tag, provocation }]
    ),
    ({ provocation, tag }) =>
      Effect.map(
        onFreshStage(subject, (stage) =>
          Effect.andThen(
            prepareFailure(stage, provocation),
            runAndObserve(stage, { ...paramsOf(provocation), snapshotAtGate: true }, subject, {
              skipProbeAndRepeat: true
            })
          )
        ),
        (run) => ({ tag, provocation, run })
      )
  )

const prepareFailure = (stage: Stage, { world }: Provocation): Gathering<void> =>
  world === undefined
    ? Effect.void
    : Effect.asVoid(
        failAsWorldFailed(
          Effect.suspend(() => world(stage.world)),
          "setup"
        )
      )

const paramsOf = (provocation: Provocation): RunOptions =>
  "params" in provocation ? { params: provocation.params } : {}

const gatherUndoEvidence = (
  subject: Subject,
  { provoked, stopped }: Pick<Evidence, "provoked" | "stopped">,
  hasCompensateFunction: boolean
): Gathering<Partial<Evidence>> =>
  Effect.gen(function* () {
    const undone: Array<UndoneRun> = []
    const points: ReadonlyArray<RunOptions> = [{}, ...stopped.map((run) => ({ stop: stopPointOf(run) }))]
    let leftBehindCount = 0
    for (const runOptions of points) {
      if (leftBehindCount === maxLeftBehindRuns) break
      const run = yield* onFreshStage(subject, (stage) => runAndUndo(stage, runOptions))
      if (run.result.call.leftBehind) leftBehindCount++
      if (runOptions.stop === undefined || run.result.moment !== undefined) undone.push(run)
    }
    return {
      undone,
      undoneFailures: yield* undoProvokedFailures(subject, provoked),
      undoOfNothing: hasCompensateFunction
        ? yield* onFreshStage(subject, (stage) => callCompensate(stage, subject))
        : undefined,
      undoneTwice: hasCompensateFunction
        ? yield* onFreshStage(subject, (stage) =>
            Effect.flatMap(runAndUndo(stage, {}), ({ result }) =>
              callCompensate(stage, subject, valueForSecondUndo(stage, result))
            )
          )
        : undefined,
      runsAfterUndo: subject.world.refusesAfterUndo === true ? yield* runAfterUndo(subject, hasCompensateFunction) : []
    }
  })

/** The point at which a run was stopped, so that another run can be stopped there. */
const stopPointOf = ({ result: { moment } }: ObservedRun): Stop =>
  moment!.step === undefined ? { type: "time", millis: moment!.millis } : { type: "step", step: moment!.step }

const runAndUndo = (stage: Stage, runOptions: RunOptions): Gathering<UndoneRun> =>
  Effect.gen(function* () {
    const before = yield* stage.takeSnapshot
    const result = yield* stage.runTool({ ...runOptions, undo: true })
    const after = yield* stage.takeSnapshot
    yield* stage.awaitLeftBehind
    return { result, before, after }
  })

/** Undoes provoked errors that left an effect in doubt, no matter if the tool had acted. */
const undoProvokedFailures = (
  subject: Subject,
  provoked: Evidence["provoked"]
): Gathering<Evidence["undoneFailures"]> => {
  const inDoubt = provoked.filter(({ run }) => run.result.call.effects.some(({ state }) => state === "unknown"))
  return Effect.forEach(inDoubt, ({ provocation, run, tag }) =>
    Effect.map(
      onFreshStage(subject, (stage) =>
        Effect.andThen(prepareFailure(stage, provocation), runAndUndo(stage, paramsOf(provocation)))
      ),
      (undone) => ({ ...undone, tag, acted: !Equal.equals(run.before, run.after) })
    )
  )
}

/** Runs the tool after the undo of its key. */
const runAfterUndo = (subject: Subject, hasCompensateFunction: boolean): Gathering<Evidence["runsAfterUndo"]> => {
  const runTool = (stage: Stage, undone: "nothing" | "effect") =>
    Effect.gen(function* () {
      const before = yield* stage.takeSnapshot
      yield* stage.runTool({})
      const after = yield* stage.takeSnapshot
      yield* stage.awaitLeftBehind
      return { undone, error: undefined, before, after }
    })
  const undoneBefore = onFreshStage(subject, (stage) =>
    Effect.andThen(callCompensate(stage, subject), runTool(stage, "nothing"))
  )
  const undoneAfter = onFreshStage(subject, (stage) => Effect.andThen(runAndUndo(stage, {}), runTool(stage, "effect")))
  return Effect.all(hasCompensateFunction ? [undoneBefore, undoneAfter] : [undoneAfter])
}

/** The time limit for a direct call of an undo or a probe. */
const directCallTimeout = "5 seconds"

/**
 * The value that a repeated undo gets: the tool's result if it commits at start. The value of a marked commit is not
 * known here.
 */
const valueForSecondUndo = ({ tool }: Stage, { call: { outcome } }: RunResult): Option.Option<unknown> =>
  outcome._tag === "Succeeded" && Contract.actsAtStart(tool.contract) ? Option.some(outcome.value) : Option.none()

/** Calls the undo directly. Uses the tool of this stage, because its undo may refer to the stage's world. */
const callCompensate = (
  stage: Stage,
  subject: Subject,
  value: Option.Option<unknown> = Option.none()
): Gathering<DirectUndoCall> =>
  Effect.gen(function* () {
    const { contract } = stage.tool
    const compensate = (contract as Contract.Acting).compensate as Contract.Compensate
    const input = { ...(yield* makeUndoOrProbeInput(stage, subject)), value }
    const before = yield* stage.takeSnapshot
    const exit = yield* Effect.exit(
      Effect.timeout(
        Effect.provideContext(
          Effect.suspend(() => compensate(input)),
          stage.services
        ),
        directCallTimeout
      )
    )
    return { error: Exit.isSuccess(exit) ? undefined : messageOf(exit.cause), before, after: yield* stage.takeSnapshot }
  })

const dayMillis = 86_400_000

const askProbe = (stage: Stage, subject: Subject): Gathering<ProbeAnswer | undefined> =>
  Effect.gen(function* () {
    const { contract } = stage.tool
    if (contract.effect === "none" || contract.probe === undefined) return undefined
    const { probe } = contract
    // No request is in flight any more. Date it a day back, so that a probe which allows for late arrivals may answer no.
    const sentAt = (yield* Effect.clockWith((clock) => clock.currentTimeMillis)) - dayMillis
    const input = { ...(yield* makeUndoOrProbeInput(stage, subject)), sentAt }
    const exit = yield* Effect.exit(
      Effect.timeout(
        Effect.provideContext(
          Effect.suspend(() => probe(input)),
          stage.services
        ),
        directCallTimeout
      )
    )
    if (Exit.isFailure(exit)) return { failed: messageOf(exit.cause) }
    const answer: unknown = exit.value
    const problem = isFound(answer) ? yield* findProblemWithResult(stage, answer.value) : undefined
    if (problem !== undefined) return { failed: problem }
    return answer ? "yes" : "no"
  })

/** Says why a call could not succeed with the value that its probe has found. */
const findProblemWithResult = ({ tool }: Stage, value: unknown): Gathering<string | undefined> => {
  if (!Contract.actsAtStart(tool.contract))
    return Effect.succeed(`it returns Contract.found, but ${gateRefusesFoundAdvice}`)
  const options = { success: tool.success, contract: Contract.readOnly }
  // like a promise tool, its probe returns the input of a Standard Schema; any other probe returns the decoded value
  const echo =
    tool.answers === "encoded" && !Schema.isSchema(tool.success)
      ? Tool.fromPromise(tool.name, { ...options, execute: () => Promise.resolve(value) })
      : Tool.make(tool.name, { ...options, handler: () => Effect.succeed(value) } as never)
  return Effect.match(Fanout.run(Plan.call(echo as never, {})), {
    onSuccess: () => undefined,
    onFailure: () => "the tool's result schema rejects the value in its Contract.found"
  })
}

/** The argument of an undo or a probe if the result of the effect is unknown. The parameters are decoded, as for a handler. */
const makeUndoOrProbeInput = (stage: Stage, { params }: Subject): Gathering<Contract.Done> => {
  const echo = Tool.make(stage.tool.name, {
    parameters: stage.tool.parameters,
    contract: Contract.readOnly,
    handler: (params: unknown) => Effect.succeed(params)
  })
  return Effect.map(Effect.orDie(Fanout.run(Plan.call(echo as never, params as never))), (params) => ({
    key: stage.key,
    requestId: Commit.requestIdOf(stage.key),
    params,
    value: Option.none()
  }))
}

export const messageOf = (cause: Cause.Cause<unknown>): string => {
  const error = Cause.squash(cause)
  return error instanceof Error && error.message !== "" ? error.message : String((error as any)?._tag ?? error)
}
