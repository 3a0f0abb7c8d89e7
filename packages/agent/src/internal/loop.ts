/**
 * The loop: call the model, run its calls as one plan of the session, add the results to the conversation, repeat.
 *
 * - The model is called again only when the fan-out has drained, or has reported what it left behind.
 * - If the session refuses a plan (a loop, or something left behind), the model gets one chance to react. The second
 *   refusal in a row ends the run.
 */
import {
  Attempt,
  Excerpt,
  type FanoutError,
  Judgement,
  Plan,
  type Report,
  Session,
  SessionError
} from "@toolscope/core"
import * as Effect from "effect/Effect"
import type { Options } from "../Agent.ts"
import * as End from "../End.ts"
import * as Ai from "./ai.ts"
import { checkPrompt, continuesAfter, converse, deliver, stopFor, whyGivenUp } from "./chat.ts"
import { whyHalted } from "./chats/signals.ts"
import { type Sink, sinkOf } from "./events.ts"
import { notRun } from "./explain.ts"
import { withState } from "./legacy/state.ts"
import { loadedBy, loadedIn, withLoaded } from "./loaders.ts"
import { callModel, isModelCall } from "./model.ts"
import { observe } from "./observe.ts"
import { endingOf, mayRunCalls } from "./provider/ending.ts"
import { boundResults, readMore } from "./resultLimits.ts"
import { rulesOf } from "./rules.ts"
import { commonOf, type Run, type RunError, type State } from "./runState.ts"
import { inAgentSpan } from "./spans.ts"
import { keptIn } from "./stoppedAnswer.ts"
import { toolsOf } from "./tools.ts"
import {
  declaredPlan,
  type Places,
  placesOf,
  readTurn,
  refuseAll,
  resultsOf,
  resultsOfBegun,
  type Turn,
  without
} from "./turn.ts"

export const defaultTurns = 20
/** So many refusals in a row end the run. */
const maxRefusals = 2

const isSession = (u: Session.Session | Session.Options): u is Session.Session => "fanout" in u

export const open = (
  options: Options<any>,
  history: Ai.Prompt.Prompt,
  reader: Sink | undefined
): Effect.Effect<Run, RunError, any> =>
  Effect.gen(function* () {
    const sink = yield* sinkOf(reader)
    const { model = {}, resultLimits = {}, session = {} } = options
    const { call = Excerpt.defaultLimits.call, turn = Excerpt.defaultLimits.turn } = resultLimits
    const tools = yield* toolsOf(options.tools, [], declarationsOf(options))
    const loadable = withLoaded([...tools.byName.values()])
    // limits may name tools that an Effect returns later
    const known = Effect.isEffect(options.tools) && !Ai.isToolkit(options.tools) ? {} : { tools: loadable }
    const run: Run = {
      hasAsked: false,
      toolsMayChange: options.chat === true || (yield* Attempt.Current) !== undefined,
      tools,
      texts: new Map(Ai.textsIn(history)),
      loaded: new Set(loadedIn(history, loadable)),
      limits: { call, turn },
      session: isSession(session) ? session : yield* Session.make({ ...known, ...session }),
      options,
      model: {
        ceiling: model.ceiling ?? { tokens: 1 },
        charge: model.charge ?? (({ inputTokens, outputTokens }) => ({ tokens: inputTokens + outputTokens })),
        timeout: model.timeout ?? "2 minutes",
        retries: model.retries ?? 2,
        repair: options.repair,
        shorten: options.shorten,
        summaries: { latest: undefined },
        limit: model.limit ?? ((tool) => tool),
        onAsk: () => {
          run.hasAsked = true
        }
      },
      sink,
      emit:
        sink === undefined
          ? undefined
          : (turn, detail) => {
              sink({ path: "/", turn, ...detail })
            }
    }
    return run
  })

const declarationsOf = ({ code, declares = {}, plan, strict = true }: Omit<Options<any>, "prompt">) => ({
  plans: declares.plans ?? (plan ?? code) === undefined,
  policies: declares.policies ?? (plan ?? code) === undefined,
  strict,
  code
})

/** `reader` gets the events, `Ended` last. */
export const begin = (options: Options<any>, reader: Sink | undefined): Effect.Effect<End.End, RunError, any> =>
  Effect.gen(function* () {
    const history = Ai.Prompt.make(options.prompt ?? [])
    yield* checkPrompt(history)
    const run = yield* open(options, history, reader)
    // a session that the application passes may have counted failures before this message
    if (history.content.at(-1)?.role === "user") yield* run.session.forgetFailures
    const state = stateOf(history)
    return yield* toEnd(run, state, converse(run, state, loop(run, state)))
  }).pipe((run) => inAgentSpan(options.name, run))

export const stateOf = (history: Ai.Prompt.Prompt): State => ({
  history,
  turns: 0,
  input: 0,
  output: 0,
  refusals: 0,
  reports: [],
  heard: [],
  read: 0,
  keys: new Set()
})

/** Runs the turns, and emits `Ended` even if they are interrupted. */
export const toEnd = <E>(
  run: Run,
  state: State,
  turns: Effect.Effect<End.End, E, any>
): Effect.Effect<End.End, E, any> =>
  Effect.gen(function* () {
    const ended = (end: End.End) => run.emit?.(state.turns, { _tag: "Ended", end })
    const around = yield* Attempt.Current
    return yield* turns.pipe(
      Effect.tap((end) => Effect.sync(() => ended(end))),
      Effect.onInterrupt(() =>
        Effect.sync(() => {
          const by = around?.stopping() ?? {
            source: "parent",
            reason: "the program that runs the agent was interrupted"
          }
          ended(new End.Stopped({ ...commonOf(run, state), by }))
        })
      )
    )
  })

/** Reads the application's tools again, and adds the one that shows the rest of long results. */
export const refreshTools = (run: Run, more = readMore(run.texts, run.limits)): Effect.Effect<void, RunError, any> =>
  Effect.map(
    toolsOf(run.options.tools, run.texts.size === 0 ? [] : [more], declarationsOf(run.options), run.tools, run.loaded),
    (tools) => {
      run.tools = tools
    }
  )

/** `maxTurns` counts the turns after `since`. Default: those from now on. */
export const loop = (run: Run, state: State, since?: number): Effect.Effect<End.End, RunError, any> =>
  Effect.gen(function* () {
    const { maxTurns = defaultTurns } = run.options
    const last = (since ?? state.turns) + maxTurns
    state.refusals = 0
    const more = readMore(run.texts, run.limits)
    while (state.turns < last) {
      yield* refreshTools(run, more)
      if (yield* deliver(run, state)) state.refusals = 0
      if (state.isHalted === true)
        return new End.Stopped({ ...commonOf(run, state), by: { source: "user", reason: whyHalted } })
      const answered = yield* ask(run, state)
      if ("by" in answered && continuesAfter(answered.by)) continue
      const end = "_tag" in answered ? answered : yield* afterAnswer(run, state, answered)
      const { tokens, usage } = commonOf(run, state)
      run.emit?.(state.turns, { _tag: "Spent", tokens, usage })
      if (end !== undefined) return end
    }
    return new End.TurnsExceeded({ ...commonOf(run, state), maxTurns })
  })

/** Calls the model. Returns an end if that failed. */
const ask = (run: Run, state: State): Effect.Effect<Ai.Answer | End.End, RunError, any> => {
  const { emit, model, session, tools } = run
  const turn = state.turns + 1
  emit?.(turn, { _tag: "TurnBegan" })
  const onText =
    emit === undefined
      ? undefined
      : (_tag: "Text" | "Reasoning", delta: string) => {
          emit(turn, { _tag, delta })
        }
  const called: Effect.Effect<Ai.Answer | End.End, FanoutError.FanoutError<unknown> | RunError, any> = Effect.map(
    callModel(
      session,
      tools,
      model,
      turn,
      state.history,
      onText,
      run.options.chat === true ? stopFor(state) : undefined
    ),
    (answer) => {
      state.turns = turn
      state.input += answer.usage.inputTokens
      state.output += answer.usage.outputTokens
      state.history = Ai.Prompt.concat(state.history, answer.messages)
      return answer
    }
  )
  return Effect.catch(called, (error) => {
    const common = commonOf(run, state)
    if (error._tag === "PlanError" && error.faults.every(({ _tag }) => _tag === "OverBudget"))
      return Effect.succeed(new End.BudgetExceeded({ ...common, why: error.faults[0]?.message ?? error.message }))
    if (error._tag !== "FanoutError") return endOf(run, state, error)
    const { reason } = error
    switch (reason._tag) {
      case "BudgetExceeded":
        return Effect.succeed(new End.BudgetExceeded({ ...common, why: error.message }))
      case "Stopped": {
        const kept = keptIn(error.report)
        if (kept !== undefined) {
          state.turns = turn
          state.history = Ai.Prompt.concat(state.history, kept.messages)
          // the text comes from the log, so nothing has been streamed
          if (!run.hasAsked) onText?.("Text", kept.text)
        }
        return Effect.succeed(new End.Stopped({ ...commonOf(run, state), by: reason.by }))
      }
      default:
        return Effect.succeed(
          new End.ModelFailed({ ...common, error: reason.calls[0]?.error as End.ModelFailed["error"] })
        )
    }
  })
}

/** Turns an error of the session into an end, unless it is a mistake of the application. */
const endOf = (run: Run, state: State, error: RunError): Effect.Effect<End.End, RunError> => {
  if (error._tag !== "SessionError") return Effect.fail(error)
  const { reason } = error
  const common = commonOf(run, state)
  if (reason._tag === "BudgetExceeded")
    return Effect.succeed(new End.BudgetExceeded({ ...common, why: reason.message }))
  if (reason._tag === "Superseded")
    return Effect.succeed(
      new End.Stopped({
        ...common,
        by: { source: reason.by === "cancel" ? "user" : "replan", reason: reason.message }
      })
    )
  return Effect.fail(error)
}

const afterAnswer = (run: Run, state: State, answer: Ai.Answer): Effect.Effect<End.End | undefined, RunError, any> =>
  Effect.gen(function* () {
    const { emit, tools } = run
    const { calls, finish, text } = answer
    if (calls.length === 0) {
      const ending = endingOf(answer, state.history)
      if (ending === "askAgain") return undefined
      return ending === "answered"
        ? new End.Answered({ ...commonOf(run, state), text })
        : new End.CutOff({ ...commonOf(run, state), reason: ending.cutOff, text })
    }
    emit?.(state.turns, { _tag: "Called", calls })
    tools.approvalContext.messages = state.history.content
    const turn = yield* readTurn(tools, calls, rulesOf(answer), run.options.fanout)
    if (!mayRunCalls(answer)) {
      const why = `your answer was cut off (${finish}), so this call may be incomplete. Make fewer or shorter calls at a time.`
      return yield* addResults(run, state, refuseAll({ ...turn, refused: new Map() }, why))
    }
    return yield* runTurn(run, state, turn)
  })

const keepReport = (run: Run, state: State, report: Report.Report): void => {
  state.reports.push(report)
  for (const name of loadedBy(report, run.tools.byName)) run.loaded.add(name)
}

/** Adds the results to the conversation, where the model reads them next. */
const addResults = (run: Run, state: State, all: ReadonlyArray<Ai.Result>): Effect.Effect<undefined> => {
  const results = boundResults(all, run.limits, run.texts)
  state.history = Ai.withResults(state.history, results)
  run.emit?.(state.turns, { _tag: "Results", results })
  return Effect.succeed(undefined)
}

/** Runs the valid calls of the turn. */
const runTurn = (run: Run, state: State, turn: Turn): Effect.Effect<End.End | undefined, RunError, any> =>
  Effect.suspend(() => {
    const plan = turn.planned.length === 0 ? undefined : planOf(run, turn)
    const begun = run.toolsMayChange ? run.session.begun(plan, [...turn.tools.values()]) : undefined
    if (begun !== undefined && !isModelCall(begun.plan)) return giveUp(run, state, turn, begun)
    if (turn.planned.length === 0) return addResults(run, state, refuseAll(turn, "this turn has no valid calls"))
    if (plan === undefined)
      return addResults(run, state, refuseAll(turn, "the application failed to make a plan for this turn"))
    // the model was called next, so nothing ran
    if (begun !== undefined) return addResults(run, state, refuseAll(turn, "an earlier process has refused this call"))
    const settings = { ...run.options.fanout, ...(turn.planned.length === 1 ? turn.planned[0]!.settings : {}) }
    const places = placesOf(plan, turn.planned)
    const fanout: Effect.Effect<unknown, FanoutError.FanoutError<unknown> | RunError, any> = run.session.replan(plan, {
      ...settings,
      ...(run.options.chat === true ? { stopFor: stopFor(state) } : {}),
      reason: "the model made new calls"
    })
    return conclude(run, state, turn, places, observe(run, state, turn, places, fanout))
  })

/** The tools have changed since the log got the fan-out of this turn. What has not ended is stopped, and the model hears what happened. */
const giveUp = (
  run: Run,
  state: State,
  turn: Turn,
  begun: Session.Begun
): Effect.Effect<End.End | undefined, RunError, any> => {
  const ended = begun.giveUp(whyGivenUp)
  const concluded = (report: Report.Report) => {
    state.refusals = 0
    keepReport(run, state, report)
    return addResults(run, state, resultsOfBegun(turn, begun.plan, report))
  }
  return Effect.matchEffect(ended, {
    onSuccess: () => concluded(run.session.reports().at(-1)!),
    onFailure: (error): Effect.Effect<End.End | undefined, RunError, any> => {
      if (error._tag === "FanoutError") return concluded(error.report)
      const isLoop = error._tag === "SessionError" && error.reason._tag === "LoopDetected"
      return (
        (isLoop ? giveUpRest(run, state, turn) : undefined) ?? addResults(run, state, refuseAll(turn, error.message))
      )
    }
  })
}

/** If the session refused some calls as a loop, an earlier version may have run the rest of the turn. Gives up that fan-out too. */
const giveUpRest = (run: Run, state: State, turn: Turn): ReturnType<typeof giveUp> | undefined => {
  const begun = run.toolsMayChange ? run.session.begun(undefined, [...turn.tools.values()]) : undefined
  return begun === undefined || isModelCall(begun.plan) ? undefined : giveUp(run, state, turn, begun)
}

export const planOf = (run: Run, turn: Turn): Plan.Plan<unknown, unknown, any> | undefined => {
  const { plan } = run.options
  if (plan === undefined) return declaredPlan(turn.planned)
  try {
    const made: unknown = plan(turn.planned)
    // A function may return anything, for example a promise.
    return Plan.isPlan(made) ? made : undefined
  } catch {
    return undefined
  }
}

/** Turns the end of a fan-out into results for the model, or into the end of the run. */
export const conclude = (
  run: Run,
  state: State,
  turn: Turn,
  places: Places,
  fanout: Effect.Effect<Report.Report, FanoutError.FanoutError<unknown> | RunError, any>
): Effect.Effect<End.End | undefined, RunError, any> => {
  const addReport = (report: Report.Report) => {
    state.refusals = 0
    keepReport(run, state, report)
    return addResults(run, state, resultsOf(turn, places, report))
  }
  return Effect.matchEffect(fanout, {
    onSuccess: addReport,
    onFailure: (error): Effect.Effect<End.End | undefined, RunError, any> => {
      switch (error._tag) {
        case "FanoutError": {
          const { reason, report } = error
          if (reason._tag === "Suspended") {
            state.reports.push(report)
            const results = boundResults(resultsOf(turn, places, report), run.limits, run.texts)
            const history = Ai.withResults(state.history, results)
            const end = new End.Suspended({ ...commonOf(run, state), history, questions: reason.questions })
            return Effect.succeed(withState(end, state.history, turn, reason))
          }
          return Effect.map(addReport(report), () => {
            const common = commonOf(run, state)
            if (reason._tag === "Stopped" && reason.by.source !== "budget" && !continuesAfter(reason.by))
              return new End.Stopped({ ...common, by: reason.by })
            return undefined
          })
        }
        case "PlanError": {
          const faults = error.faults.map((fault) => Judgement.ofFault(fault, "application"))
          const why = faults.map(({ message, pointer }) => `${pointer}: ${message}`).join("; ")
          return addResults(run, state, refuseAll(turn, `the plan of this turn is invalid. ${why}`))
        }
        case "SessionError":
          return refusedBySession(run, state, turn, places, error.reason)
      }
    }
  })
}

const refusedBySession = (
  run: Run,
  state: State,
  turn: Turn,
  places: Places,
  reason: SessionError.Reason
): Effect.Effect<End.End | undefined, RunError, any> => {
  if (reason._tag === "LoopDetected") {
    const looped = new Map(
      reason.calls.flatMap(({ error, id, times }) => {
        const call = turn.planned[places.byPath.get(id) ?? -1]
        const why = `it has already failed ${times} times in the same way (${error}). Do something else.`
        return call === undefined ? [] : [[call.id, notRun(why)] as const]
      })
    )
    // the other calls can still run, unless the application's plan may tie them to these, as `atomic` does
    if (run.options.plan === undefined && looped.size > 0 && looped.size < turn.planned.length)
      return runTurn(run, state, without(turn, looped))
    const rest = giveUpRest(run, state, turn)
    if (rest !== undefined) return rest
    return Effect.map(addResults(run, state, refuseAll(without(turn, looped), reason.message)), () =>
      ++state.refusals < maxRefusals
        ? undefined
        : new End.LoopDetected({ ...commonOf(run, state), calls: reason.calls })
    )
  }
  if (reason._tag === "NotDrained") {
    const tools = [...new Set(reason.leftBehind.map(({ tool }) => tool))].join(", ")
    const why = `an earlier call of ${tools} was stopped, but is still running and may still change something. New calls can start when it has ended.`
    return Effect.map(addResults(run, state, refuseAll(turn, why)), () =>
      ++state.refusals < maxRefusals
        ? undefined
        : new End.NotDrained({ ...commonOf(run, state), leftBehind: reason.leftBehind })
    )
  }
  const error = new SessionError.SessionError({ reason })
  return Effect.flatMap(addResults(run, state, refuseAll(turn, reason.message)), () => endOf(run, state, error))
}
