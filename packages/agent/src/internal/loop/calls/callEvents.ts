/**
 * Runs the fan-out of a turn to its report, and emits everything that happens to its calls.
 *
 * The calls of a child run are *inner calls*.
 */
import type { Budget, FanoutError, Journal, Question, Report, Tool } from "@toolscope/core"
import { type BegunAttempt, CallHooks } from "@toolscope/core/internal/shared/turnOptions"
import * as Context from "effect/Context"
import type { TurnPlan } from "@toolscope/core/internal/shared/turnOptions"
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import type { Scope } from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Struct from "effect/Struct"
import type { Detail, OfCall } from "../../../Event.ts"
import { EnclosingAgentPrice } from "../../model/cost/price.ts"
import { withIncreasedDepth } from "../../options/depth.ts"
import { withAuthorizeOption } from "../../tools/approvalRules.ts"
import { withConversationContext } from "../../turn/fanOut.ts"
import { ChildRuns } from "../../turn/innerCalls.ts"
import type { Turn } from "../../turn/readTurn.ts"
import { makeOrderedSink, outerCallIdByEvent, withSubAgentSink, type Sink } from "./eventSinks.ts"
import type { LoopEffect } from "../next.ts"
import { findReport, type AgentRun, type AgentState } from "../run/runState.ts"
import { callNameForStop, attachStop } from "./turnStops.ts"

/** The tool of each call in a `Settled` event. */
export const toolByCallReport: WeakMap<Report.CallReport, Tool.Any> = new WeakMap()

/** Subscribes now, and reads until the scope closes. */
const forkSubscriber = <A>(
  subscribe: Effect.Effect<Stream.Stream<A>, never, Scope>,
  onEach: (value: A) => void
): Effect.Effect<unknown, never, Scope> =>
  Effect.flatMap(subscribe, (stream) =>
    Effect.forkScoped(
      Stream.runForEach(stream, (value) => Effect.sync(() => onEach(value))),
      { startImmediately: true }
    )
  )

/**
 * Runs `fanout`, which must be the next one in the session of the run, and returns its report. If there is a sink,
 * translates the session's events about that fan-out into the agent's, which name each call by the model's id.
 */
export const withCallEvents = <E>(
  { hasReader, options, price, session, sink, turnStops }: AgentRun,
  state: AgentState,
  { idByPath: modelIdByPath, toolByPath: tools }: TurnPlan<Turn>,
  fanout: LoopEffect<unknown, E>
): LoopEffect<Report.Report, E> => {
  const events = makeOrderedSink(sink)
  // Passes on an event of an agent inside a call, and notes the id of that call. A call at "/" is the whole plan.
  const forwardSubAgentEvent: Sink = (event) => {
    const enclosingCall = [...modelIdByPath].find(([path]) => path === "/" || `${event.path}/`.startsWith(`${path}/`))
    const modelId = enclosingCall?.[1]
    if (modelId !== undefined) outerCallIdByEvent.set(event, modelId)
    events.send(event)
  }
  const fanoutEpoch = session.epoch() + 1
  // read the number now, because async calls still emit events after `state.turns` has risen
  const turnNumber = state.turns
  const runToReport = Effect.flatMap(
    withSubAgentSink(
      // sub-agents send their events only if somebody reads the stream
      hasReader ? forwardSubAgentEvent : undefined,
      withConversationContext(fanout, modelIdByPath, state.history).pipe(
        (calls) => withAuthorizeOption(options, calls),
        withIncreasedDepth(options.maxDepth),
        // agents in the tools inherit the price that this one states for its model
        Effect.provideService(EnclosingAgentPrice, price)
      )
    ),
    () => {
      const report = findReport({ session }, fanoutEpoch)
      return report === undefined
        ? Effect.die(new Error("an agent needs the last report of its session: open the session with keep: 1 or more"))
        : Effect.succeed(report)
    }
  )
  if (sink === undefined) return runToReport
  // With a `slotKey`, the event takes the position in the order that `events.reserve` has kept for it. An event that
  // names a tool is about a running call, so `Agent.stopCall` can stop that call through it.
  const emitAt = (path: string, detail: Detail, slotKey?: string): void => {
    const stop = "tool" in detail ? turnStops.stopperForPath(detail.call, detail.runId) : undefined
    events.send(attachStop({ path, turn: turnNumber, ...detail }, stop), slotKey)
  }
  const emit = (detail: Detail, slotKey?: string): void => emitAt("/", detail, slotKey)
  const childRuns = new ChildRuns(tools)
  /** Emits an event about a call inside a call of the turn, under the path of that call. */
  const emitInner = (
    runId: string,
    call: string,
    tool: string,
    makeDetail: (callFields: OfCall) => Detail | undefined
  ) => {
    const outerPath = childRuns.find(runId, call)?.outer
    const id = outerPath === undefined ? undefined : modelIdByPath.get(outerPath)
    const detail = id === undefined ? undefined : makeDetail({ id, call, tool, runId })
    // if the application's plan is a single call, its path is just "/", so the model's id stands in for it
    if (detail !== undefined) emitAt(outerPath === "/" ? `/${id!}` : outerPath!, detail)
  }
  const settledPaths = new Set<string>()
  const emitSettled = (call: Report.CallReport): void => {
    const id = modelIdByPath.get(call.id)
    if (id === undefined || settledPaths.has(call.id)) return
    settledPaths.add(call.id)
    toolByCallReport.set(call, tools.get(call.id)!)
    emit({ _tag: "Settled", id, call }, call.id)
  }
  // at the end, emit the calls that the subscription has not delivered yet
  const emitRemainingSettled = ({ calls }: Report.Report) =>
    Effect.sync(() => {
      calls.forEach(emitSettled)
    })
  return Effect.scoped(
    Effect.suspend(() => {
      const epoch = session.epoch() + 1
      // The id of the turn's own fan-out. Events with another `run` come from child runs.
      let turnRunId: string | undefined
      const askedQuestionIds = new Set<string>()
      const emitQuestion = (
        runId: string,
        tool: string,
        { call, id: question, kind, prompt, ...rest }: AskedQuestion
      ) => {
        askedQuestionIds.add(question)
        const questionFields = {
          id: question,
          kind,
          prompt,
          ...Struct.pick(rest, ["params", "effectiveParams", "expiresAt"])
        }
        const id = modelIdByPath.get(call)
        if (runId !== turnRunId)
          emitInner(runId, call, tool, (callFields) => ({ _tag: "Asked", ...callFields, question: questionFields }))
        else if (id !== undefined) emit({ _tag: "Asked", id, call, tool, question: questionFields })
      }
      const onJournalEvent = (event: Journal.Event) => {
        if (event.session !== session.id || event.epoch !== epoch) return
        if (event.type === "fanout.opened" || event.type === "fanout.resumed") {
          // the first fan-out of this epoch is the turn's own: child runs open later
          turnRunId ??= event.run
          childRuns.add(event)
        }
        if (!("call" in event)) return
        if (event.type === "question.asked") {
          const tool = event.run === turnRunId ? tools.get(event.call)?.name : childRuns.nameOf(event.run, event.call)
          return tool === undefined ? undefined : emitQuestion(event.run, tool, { ...event, id: event.question })
        }
        if (event.run !== turnRunId) {
          const tool = childRuns.find(event.run, event.call)?.tool
          return tool && emitInner(event.run, event.call, tool.name, (callFields) => innerDetailOf(event, callFields))
        }
        const { call } = event
        const id = modelIdByPath.get(call)
        if (id === undefined) return
        // the call's report arrives later, through `session.outcomes`, so reserve its slot in the order of events
        if (event.type === "call.settled" && !settledPaths.has(call)) events.reserve(call)
        const detail = progressDetailOf(event, { id, call, tool: tools.get(call)!.name })
        if (detail !== undefined) emit(detail)
      }
      // The journal has each question only once. After a restart, those that are still open come from `questionStream`.
      const onQuestion = (question: Question.Question): void => {
        if (!askedQuestionIds.has(question.id)) emitQuestion(question.runId, question.tool, question)
      }
      const subscribeAll = Effect.all(
        [
          Effect.addFinalizer(() => Effect.sync(events.release)),
          Effect.acquireRelease(
            Effect.sync(() => session.journal.listen(onJournalEvent)),
            (unsubscribe) => Effect.sync(unsubscribe)
          ),
          forkSubscriber(session.questionStream, onQuestion),
          forkSubscriber(session.outcomes, (settled) =>
            settled.epoch === epoch ? emitSettled(settled.call) : undefined
          )
        ],
        { discard: true }
      )
      const onBegin = ({ attempt, call, run: runId }: BegunAttempt): void => {
        const startedDetail = (callFields: OfCall): Detail => ({ _tag: "Started", ...callFields, attempt })
        const id = modelIdByPath.get(call)
        const innerTool = childRuns.find(runId, call)?.tool
        if (runId === turnRunId && id !== undefined) emit(startedDetail({ id, call, tool: tools.get(call)!.name }))
        else if (innerTool !== undefined) emitInner(runId, call, innerTool.name, startedDetail)
      }
      // the core calls these when a tool's own code begins, when a fan-out opens, and to name a call for a stop from
      // another process
      const hooks: CallHooks = {
        onBegin,
        onOpen: (openedRun) => turnStops.open(openedRun, modelIdByPath),
        nameCall: (path) =>
          modelIdByPath.has(path) ? callNameForStop(turnNumber, modelIdByPath.get(path)!) : undefined
      }
      const runWithHooks = runToReport.pipe(
        Effect.provideService(UsageOfTurn, session.usage),
        Effect.provideService(CallHooks, hooks)
      )
      // a failed fan-out has settled its calls too, but a suspended one will continue
      return Effect.tapError(Effect.tap(Effect.andThen(subscribeAll, runWithHooks), emitRemainingSettled), (error) =>
        isSuspended(error) || !isFanoutError(error) ? Effect.void : emitRemainingSettled(error.report)
      )
    })
  )
}

type AskedQuestion = Pick<
  Question.Question,
  "id" | "call" | "kind" | "prompt" | "params" | "effectiveParams" | "expiresAt"
>

const progressDetailOf = (event: Journal.Event, callFields: OfCall): Detail | undefined => {
  switch (event.type) {
    case "attempt.progress": {
      const { done, message, output, total } = event
      const progress = {
        done,
        ...(total === undefined ? {} : { total }),
        ...(message === undefined ? {} : { message }),
        ...(output === undefined ? {} : { output })
      }
      return { _tag: "Progress", ...callFields, progress }
    }
    case "call.delayed": {
      const message = `Waiting until an earlier request of ${event.tool} can no longer arrive`
      // the call may have settled before its undo
      return event.before === "undo" ? undefined : { _tag: "Progress", ...callFields, progress: { done: 0, message } }
    }
    default:
      return undefined
  }
}

const innerDetailOf = (event: Journal.Event, callFields: OfCall): Detail | undefined =>
  event.type === "call.settled"
    ? { _tag: "InnerSettled", ...callFields, outcome: event.outcome as Report.CallReport["outcome"]["_tag"] }
    : progressDetailOf(event, callFields)

const isFanoutError = (u: unknown): u is FanoutError.FanoutError<unknown> => Predicate.isTagged(u, "FanoutError")
const isSuspended = (u: unknown): boolean => isFanoutError(u) && u.reason._tag === "Suspended"

/** The usage of the session whose turn runs a handler. */
export const UsageOfTurn: Context.Reference<() => Budget.Usage> = Context.Reference<() => Budget.Usage>(
  "@toolscope/agent/UsageOfTurn",
  { defaultValue: () => () => ({}) }
)
