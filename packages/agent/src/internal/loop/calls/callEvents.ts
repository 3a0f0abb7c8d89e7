/**
 * Runs the fan-out of a turn to its report, and emits everything that happens to its calls.
 */
import type { Budget, FanoutError, Journal, Question, Report, Tool } from "@toolscope/core"
import { type BegunAttempt, CallHooks } from "@toolscope/core/internal/shared/turnOptions"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import type { Scope } from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Struct from "effect/Struct"
import type { Detail, OfCall } from "../../../Event.ts"
import { PriceAround } from "../../model/cost/price.ts"
import { belowAgent } from "../../options/depth.ts"
import { underRule } from "../../tools/approvalRules.ts"
import { inConversation } from "../../turn/fanOut.ts"
import { ChildRuns } from "../../turn/innerCalls.ts"
import type { Places } from "../../turn/places.ts"
import type { Turn } from "../../turn/readTurn.ts"
import { inOrder, outerCallOf, receiving, type Sink } from "./eventSinks.ts"
import type { LoopEffect } from "../next.ts"
import { findReport, type AgentRun, type AgentState } from "../run/runState.ts"
import { nameInTurn, withStop } from "./turnStops.ts"

/** The tool of each call in a `Settled` event. */
export const toolOfReport: WeakMap<Report.CallReport, Tool.Any> = new WeakMap()

/** Subscribes now, and reads until the scope closes. */
const follow = <A>(
  subscribe: Effect.Effect<Stream.Stream<A>, never, Scope>,
  onEach: (value: A) => void
): Effect.Effect<unknown, never, Scope> =>
  Effect.flatMap(subscribe, (stream) =>
    Effect.forkScoped(
      Stream.runForEach(stream, (value) => Effect.sync(() => onEach(value))),
      { startImmediately: true }
    )
  )

/** `fanout` runs in the session of the run. */
export const withCallEvents = <E>(
  { hasReader, options, price, session, sink, turnStops }: AgentRun,
  state: AgentState,
  turn: Turn,
  { byPath, tools }: Places,
  fanout: LoopEffect<unknown, E>
): LoopEffect<Report.Report, E> => {
  const ids = new Map([...byPath].map(([path, part]) => [path, turn.planned[part]!.id]))
  const events = inOrder(sink)
  const passOn: Sink = (event) => {
    const outer = [...ids].find(([path]) => path === "/" || `${event.path}/`.startsWith(`${path}/`))
    if (outer !== undefined) outerCallOf.set(event, outer[1])
    events.send(event)
  }
  const ownEpoch = session.epoch() + 1
  // the calls may outlive their turn
  const turnNumber = state.turns
  const reported = Effect.flatMap(
    receiving(
      hasReader ? passOn : undefined,
      inConversation(fanout, ids, state.history).pipe(
        (calls) => underRule(options, calls),
        belowAgent(options.maxDepth),
        Effect.provideService(PriceAround, price)
      )
    ),
    () => {
      const report = findReport({ session }, ownEpoch)
      return report === undefined
        ? Effect.die(new Error("an agent needs the last report of its session: open the session with keep: 1 or more"))
        : Effect.succeed(report)
    }
  )
  if (sink === undefined) return reported
  const emitAt = (path: string, detail: Detail, key?: string): void => {
    const stop = "tool" in detail ? turnStops.forPath(detail.call, detail.runId) : undefined
    events.send(withStop({ path, turn: turnNumber, ...detail }, stop), key)
  }
  const emit = (detail: Detail, key?: string): void => emitAt("/", detail, key)
  const children = new ChildRuns(tools)
  /** Emits an event about a call inside a call of the turn, under the path of that call. */
  const emitInner = (runId: string, call: string, tool: string, detailAt: (place: OfCall) => Detail | undefined) => {
    const outer = children.find(runId, call)?.outer
    const id = outer === undefined ? undefined : ids.get(outer)
    const detail = id === undefined ? undefined : detailAt({ id, call, tool, runId })
    // a plan of the application may be a single call, which has no path
    if (detail !== undefined) emitAt(outer === "/" ? `/${id!}` : outer!, detail)
  }
  const emitted = new Set<string>()
  const emitCall = (call: Report.CallReport): void => {
    const id = ids.get(call.id)
    if (id === undefined || emitted.has(call.id)) return
    emitted.add(call.id)
    toolOfReport.set(call, tools.get(call.id)!)
    emit({ _tag: "Settled", id, call }, call.id)
  }
  const emitRest = ({ calls }: Report.Report) =>
    Effect.sync(() => {
      calls.forEach(emitCall)
    })
  return Effect.scoped(
    Effect.suspend(() => {
      const epoch = session.epoch() + 1
      let run: string | undefined
      const asked = new Set<string>()
      const emitQuestion = (runId: string, tool: string, { call, id: question, kind, prompt, ...rest }: Asked) => {
        asked.add(question)
        const shown = { id: question, kind, prompt, ...Struct.pick(rest, ["params", "effectiveParams", "expiresAt"]) }
        const id = ids.get(call)
        if (runId !== run) emitInner(runId, call, tool, (place) => ({ _tag: "Asked", ...place, question: shown }))
        else if (id !== undefined) emit({ _tag: "Asked", id, call, tool, question: shown })
      }
      const listener = (event: Journal.Event) => {
        if (event.session !== session.id || event.epoch !== epoch) return
        if (event.type === "fanout.opened" || event.type === "fanout.resumed") {
          // fan-outs inside the calls are opened later
          run ??= event.run
          children.add(event)
        }
        if (!("call" in event)) return
        if (event.type === "question.asked") {
          const tool = event.run === run ? tools.get(event.call)?.name : children.nameOf(event.run, event.call)
          return tool === undefined ? undefined : emitQuestion(event.run, tool, { ...event, id: event.question })
        }
        if (event.run !== run) {
          const tool = children.find(event.run, event.call)?.tool
          return tool && emitInner(event.run, event.call, tool.name, (place) => innerDetailOf(event, place))
        }
        const { call } = event
        const id = ids.get(call)
        if (id === undefined) return
        // The report of the call arrives later, through `session.outcomes`.
        if (event.type === "call.settled" && !emitted.has(call)) events.reserve(call)
        const detail = detailOf(event, { id, call, tool: tools.get(call)!.name })
        if (detail !== undefined) emit(detail)
      }
      // the journal has each question once, but a new process has to show those that are still open
      const onQuestion = (question: Question.Question): void => {
        if (!asked.has(question.id)) emitQuestion(question.runId, question.tool, question)
      }
      const listening = Effect.all(
        [
          Effect.addFinalizer(() => Effect.sync(events.release)),
          Effect.acquireRelease(
            Effect.sync(() => session.journal.listen(listener)),
            (forget) => Effect.sync(forget)
          ),
          follow(session.questionStream, onQuestion),
          follow(session.outcomes, (settled) => (settled.epoch === epoch ? emitCall(settled.call) : undefined))
        ],
        { discard: true }
      )
      const onBegin = ({ attempt, call, run: runId }: BegunAttempt): void => {
        const started = (place: OfCall): Detail => ({ _tag: "Started", ...place, attempt })
        const [id, inner] = [ids.get(call), children.find(runId, call)?.tool]
        if (runId === run && id !== undefined) emit(started({ id, call, tool: tools.get(call)!.name }))
        else if (inner !== undefined) emitInner(runId, call, inner.name, started)
      }
      const hooks: CallHooks = {
        onBegin,
        onOpen: (open) => turnStops.open(open, ids),
        nameCall: (path) => (ids.has(path) ? nameInTurn(turnNumber, ids.get(path)!) : undefined)
      }
      const withUsage = reported.pipe(
        Effect.provideService(UsageOfTurn, session.usage),
        Effect.provideService(CallHooks, hooks)
      )
      return Effect.tapError(Effect.tap(Effect.andThen(listening, withUsage), emitRest), (error) =>
        isSuspended(error) || !isFanoutError(error) ? Effect.void : emitRest(error.report)
      )
    })
  )
}

type Asked = Pick<Question.Question, "id" | "call" | "kind" | "prompt" | "params" | "effectiveParams" | "expiresAt">

const detailOf = (event: Journal.Event, place: OfCall): Detail | undefined => {
  switch (event.type) {
    case "attempt.progress": {
      const { done, message, output, total } = event
      const progress = {
        done,
        ...(total === undefined ? {} : { total }),
        ...(message === undefined ? {} : { message }),
        ...(output === undefined ? {} : { output })
      }
      return { _tag: "Progress", ...place, progress }
    }
    default:
      return undefined
  }
}

const innerDetailOf = (event: Journal.Event, place: OfCall): Detail | undefined =>
  event.type === "call.settled"
    ? { _tag: "InnerSettled", ...place, outcome: event.outcome as Report.CallReport["outcome"]["_tag"] }
    : detailOf(event, place)

const isFanoutError = (u: unknown): u is FanoutError.FanoutError<unknown> => Predicate.isTagged(u, "FanoutError")
const isSuspended = (u: unknown): boolean => isFanoutError(u) && u.reason._tag === "Suspended"

/** The usage of the session whose turn runs a handler. */
export const UsageOfTurn: Context.Reference<() => Budget.Usage> = Context.Reference<() => Budget.Usage>(
  "@toolscope/agent/UsageOfTurn",
  { defaultValue: () => () => ({}) }
)
