/**
 * A `Conversation` runs the turns of one model. Agents and `AiTools` pass their calls to `run`. The adapters and the
 * gateway plan in the format of documents, and join at `startFanout`, so a rule that stands there holds on every path.
 *
 * - **One result for each call**, also if its plan or its fan-out is refused.
 * - **Reads always start.** A turn begins beside work that was left behind, in this session or in an earlier one. The
 *   engine then refuses only the writes that this work could disturb (`engine/agents/leftBehind.ts`).
 * - **A turn that may write is stored**, as a session of its own, if the conversation has a log.
 *
 * A loop decodes the calls of a response, and translates their results. This folder does what lies between:
 *
 * 1. `earlyReadStarter.ts` starts reads while the model writes.
 * 2. `turnPlan.ts` makes the plan, and later finds each call in the report.
 * 3. `startFanout` starts that plan as an ordinary fan-out. `refusals.ts` refuses looping calls, and words a refused
 *    fan-out.
 * 4. `callResults.ts` makes each result, in the words of `report/explain.ts`.
 */
import * as Effect from "effect/Effect"
import type { FanoutError } from "../../../FanoutError.ts"
import type { PlanError } from "../../../PlanError.ts"
import type { LeftBehind, Quarantine } from "../../../Quarantine.ts"
import type { Report } from "../../../Report.ts"
import type { SessionError } from "../../../SessionError.ts"
import type * as Tool from "../../../Tool.ts"
import type { Watcher, WatcherOptions } from "../../duplicates/watcher.ts"
import { type InTurn, type Turn, turnKey } from "../../engine/agents/state/turn.ts"
import { explainNotRun } from "../../report/explain.ts"
import type { CallResult, Wording } from "./callResults.ts"
import { refuseLoopingCalls, reportRefusedFanout } from "./refusals.ts"
import { type MakePlan, makeTurnPlan, type ModelCalls, refuseCalls, TurnPlan, withRefusedCalls } from "./turnPlan.ts"

type FanoutFailure = FanoutError<unknown> | PlanError | SessionError

export interface TurnOptions<T extends ModelCalls, A, R> {
  /** The application's option `plan`. */
  readonly plan: MakePlan | undefined
  readonly wording: Wording
  /** The messages that the model has read. */
  readonly prompt: ReadonlyArray<{ readonly role: string }>
  /** Runs the plan through `startFanout`, with the services of the loop. */
  readonly start: (plan: TurnPlan<T>, request: TurnRequest) => Effect.Effect<Report | A, FanoutFailure, R>
}

export interface TurnEnd<T extends ModelCalls> {
  readonly _tag: "TurnEnd"
  /** Without the looping calls, if the others were planned again. */
  readonly turn: T
  /** In the order of the calls. */
  readonly results: ReadonlyArray<CallResult>
  /** Present if the fan-out has run. */
  readonly ran?: { readonly plan: TurnPlan<T>; readonly report: Report }
  readonly error?: FanoutFailure
}

/** The facts that a loop states about the calls of one response. */
export interface TurnRequest extends Partial<Omit<Turn, "beside">> {
  /** The tools that the model has called. */
  readonly tools: ReadonlyArray<Pick<Tool.Any, "contract">>
  /** The application has decided that even writes may start beside this work. */
  readonly despite?: ReadonlyArray<LeftBehind> | undefined
}

/** The options that make a fan-out the turn of a conversation. */
export type TurnFanoutOptions = WatcherOptions & InTurn & { readonly despite?: ReadonlyArray<string> }

/**
 * How long a call may stay silent on a path that wraps the application's own tools. A sub-agent is such a tool there,
 * and reports no progress, so the 30 seconds of a plan would be too short.
 */
export const silentCallTimeoutMillis = 600_000

const isNeverSingle = (): boolean => false

export class Conversation {
  readonly watcher: Watcher
  private readonly quarantine: Pick<Quarantine, "list"> | undefined

  /** Pass the `quarantine` of the session that runs the turns, if one does. */
  constructor(watcher: Watcher, quarantine?: Pick<Quarantine, "list">) {
    this.watcher = watcher
    this.quarantine = quarantine
  }

  /** The calls that were left behind and may still have side effects. */
  listLeftBehind(): ReadonlyArray<LeftBehind> {
    const leftBehind = new Set([...(this.quarantine?.list() ?? []), ...this.watcher.memory.leftBehindWrites])
    return [...leftBehind].filter(({ mayAct }) => mayAct)
  }

  /** Whether a turn with these tools runs as a session of its own. */
  isStored(tools: TurnRequest["tools"]): boolean {
    const hasLog = this.watcher.settings.runAsStoredSession !== undefined
    return hasLog && tools.some(({ contract }) => contract.effect !== "none")
  }

  /** Runs the calls of one response. If `start` returns anything but a report, the loop has taken the turn over, and gets that. */
  run<T extends ModelCalls, A extends { readonly _tag: string }, R>(
    turn: T,
    options: TurnOptions<T, A, R>
  ): Effect.Effect<TurnEnd<T> | A, never, R> {
    return Effect.suspend((): Effect.Effect<TurnEnd<T> | A, never, R> => {
      const end = { _tag: "TurnEnd", turn } as const
      const refuse = (why: string) => Effect.succeed({ ...end, results: refuseCalls(turn, why) })
      if (turn.planned.length === 0) return refuse("this turn has no valid calls")
      const madePlan = makeTurnPlan(turn.planned, options.plan)
      if (madePlan === undefined) return refuse("the application failed to make a plan for this turn")
      const plan = new TurnPlan(turn, madePlan, this.watcher, options.wording)
      const hasOwnPlan = options.plan !== undefined
      const request: TurnRequest = {
        tools: [...plan.toolByPath.values()],
        // The engine only compares `model` and `turn` by identity, to recognise a later response of the same model. So
        // the watcher can stand for the model of its conversation.
        response: { model: this.watcher, turn: turn.calls, offered: turn.tools, prompt: options.prompt },
        isSingle: (path) => !hasOwnPlan && plan.callByPath.get(path)?.tool !== undefined
      }
      const endWith = (report: Report): TurnEnd<T> => ({
        ...end,
        results: plan.readResults(report),
        ran: { plan, report }
      })
      return Effect.matchEffect(options.start(plan, request), {
        onSuccess: (ended) => Effect.succeed("_tag" in ended ? ended : endWith(ended)),
        onFailure: (error): Effect.Effect<TurnEnd<T> | A, never, R> => {
          if (error._tag === "FanoutError") return Effect.succeed({ ...endWith(error.report), error })
          const loopingCalls =
            error._tag === "SessionError" && error.reason._tag === "LoopDetected" ? error.reason.calls : []
          const callAt = (path: string) => plan.callByPath.get(path)
          const { reasonByCall, runnable } = refuseLoopingCalls(turn.planned, loopingCalls, callAt, hasOwnPlan)
          const rest = withRefusedCalls(
            turn,
            new Map(Array.from(reasonByCall, ([{ id }, why]) => [id, explainNotRun(why)]))
          )
          if (runnable.length > 0) return this.run(rest, options)
          return Effect.succeed({ ...end, results: refuseCalls(rest, reportRefusedFanout(error)), error })
        }
      })
    })
  }

  /**
   * Runs the fan-out of a turn. `start` begins it with the given options, in another fiber if the turn is stored. `ifCutOff`
   * gives the result if a failure of the log has stopped that fan-out.
   */
  startFanout<A, E, R>(
    request: TurnRequest,
    start: (options: TurnFanoutOptions) => Effect.Effect<A, E, R>,
    ifCutOff: Effect.Effect<A, E>
  ): Effect.Effect<A, E, R> {
    const fanout = Effect.suspend(() => {
      const leftBehind = this.listLeftBehind()
      const beside = leftBehind.filter((work) => request.despite?.includes(work) !== true)
      const options = this.makeOptions(request, beside)
      // a session refuses a whole fan-out unless `despite` names all such work ("Reads always start")
      return start(this.quarantine === undefined ? options : { ...options, despite: leftBehind.map(({ id }) => id) })
    })
    const { runAsStoredSession } = this.watcher.settings
    return runAsStoredSession !== undefined && this.isStored(request.tools)
      ? runAsStoredSession(fanout, ifCutOff)
      : fanout
  }

  /** For a turn inside a call. Its run inherits the log and the left-behind work from the turn around it. */
  optionsInsideCall(request: TurnRequest): TurnFanoutOptions {
    return this.makeOptions(request, [])
  }

  private makeOptions(request: TurnRequest, beside: ReadonlyArray<LeftBehind>): TurnFanoutOptions {
    const { earlyReads, isSingle = isNeverSingle, overlap, response } = request
    return { ...this.watcher.options, [turnKey]: { response, beside, isSingle, overlap, earlyReads } }
  }
}
