/**
 * Runs the turns of one conversation: calls of a turn → plan of the application → fan-out → one result for each call.
 *
 * - One at a time: a turn waits for the turns before it, unless a running call made its calls. It then runs as part of that call.
 *   If the framework goes on while the calls of a turn still run, that turn blocks the next one only until it has begun.
 * - Early results: each call gets its result as soon as it settles, at the latest with the report.
 *
 * A turn is *stored* if the adapter has a log and the turn may write.
 */
import {
  all,
  call,
  openSession,
  settled,
  SessionError,
  type CallReport,
  type ExecuteContext,
  type Plan,
  type Question,
  type Report,
  type Session,
  type SessionOptions,
  type Tool
} from "@toolscope/promise"
import { Judgement } from "@toolscope/promise/internal/shared/adapters"
import { warnOnce } from "@toolscope/promise/internal/shared/mistakes"
import {
  Conversation,
  leftOutOfPlanMessage,
  type ModelResponse,
  modelTurnKey,
  refuseLoopingCalls,
  type Watcher
} from "@toolscope/promise/internal/shared/repeats"
import { callOptionOrWarn } from "./callbacks.ts"
import { jsonOf } from "./json.ts"
import { type Overlapping, OverlapTracker } from "./overlap.ts"
import { callPathsByKey } from "./paths.ts"
import type { Call, CallSettings, TurnOptions } from "./types.ts"

/**
 * A call that waits for its result. Only the first call of `settle` or `refuse` counts.
 */
export interface Member {
  readonly id: string
  readonly tool: string
  readonly input: unknown
  /** Settings that the framework has for this call. */
  readonly settings?: CallSettings | undefined
  /** `questions` are those of its fan-out. `notice` tells the model that the call repeats earlier ones. */
  readonly settle: (report: CallReport, questions: ReadonlyArray<Question>, notice?: string) => void
  /** The call did not start. */
  readonly refuse: (why: string, cause?: unknown) => void
}

/**
 * A turn from its start to its report. The queue fills in `paths` and `report`.
 */
export interface TurnState {
  /** The idempotency key of each call. */
  readonly keys: ReadonlyMap<Member, string>
  readonly signal: AbortSignal | undefined
  /** Aborted when the framework no longer wants the results. */
  readonly abandon: AbortSignal | undefined
  /** The attempt that made these calls itself. */
  readonly inside?: ExecuteContext | undefined
  /** The framework reads no result before all calls have ended. */
  readonly isReadAtEnd?: boolean | undefined
  /** Called when the turns before this one have ended. */
  readonly onStart?: () => void
  /**
   * Remembers the writes of the conversation, also those of earlier requests.
   *
   * @internal
   */
  readonly watcher: Watcher
  /**
   * The model that has made these calls, and its response.
   *
   * @internal
   */
  readonly response: ModelResponse
  /**
   * Present if the framework has async calls.
   *
   * @internal
   */
  readonly overlapping?: Overlapping | undefined
  readonly paths: Map<Member, string>
  report: Report | undefined
}

/** A fan-out that the session is running. */
interface RunningFanout {
  readonly runId: string
  readonly byPath: ReadonlyMap<string, Member>
  readonly state: TurnState
}

/** A running fan-out whose calls may get their results before its report. */
interface FanoutWithEarlyResults extends RunningFanout {
  /**
   * How many more calls may get a result before the report. In a stored turn, the last call waits for the report, so
   * that the framework continues only once the log has the turn's writes.
   */
  earlyResultsRemaining: number
}

/**
 * Runs turns in a session, one at a time. Use it if your adapter owns its sessions and tools; otherwise use {@link Turns}.
 */
export class TurnQueue {
  private readonly session: Session
  private readonly toolOf: (name: string) => Tool
  private readonly options: TurnOptions
  private readonly runningById = new Map<string, FanoutWithEarlyResults>()
  private readonly overlaps = new OverlapTracker()
  private isListening = false
  /** Resolves when no requested turn blocks the next one any more. */
  private queueTail: Promise<unknown> | undefined

  constructor(session: Session, toolOf: (name: string) => Tool, options: TurnOptions) {
    this.session = session
    this.toolOf = toolOf
    this.options = options
  }

  /** Gives each member its result. Rejects if the turn is refused as a whole: {@link refusalOf} phrases that error. */
  async run(members: ReadonlyArray<Member>, state: TurnState): Promise<void> {
    // A running call has made these calls, so they must not wait for that call's turn.
    if (state.inside !== undefined) return this.fanout(members, state)
    const earlierTurns = this.queueTail
    const { promise: unblocked, resolve: unblockNextTurn } = Promise.withResolvers<void>()
    const tail = earlierTurns === undefined ? unblocked : Promise.all([earlierTurns, unblocked]).then(() => {})
    this.queueTail = tail
    void tail.then(() => {
      if (this.queueTail === tail) this.queueTail = undefined
    })
    try {
      if (earlierTurns !== undefined) await unlessAborted(earlierTurns, [state.signal, state.abandon])
      state.onStart?.()
      const { overlapping } = state
      // If this turn's calls may outlive it, unblock the next turn once this one has begun and the framework has gone on.
      const onRunningInBackground =
        overlapping?.mayOutliveTurn === true
          ? () => void overlapping.whenFrameworkContinues.then(unblockNextTurn)
          : undefined
      await this.fanout(members, state, onRunningInBackground)
    } finally {
      unblockNextTurn()
    }
  }

  private async fanout(
    members: ReadonlyArray<Member>,
    state: TurnState,
    onRunningInBackground?: () => void
  ): Promise<void> {
    const calls = members.map((member) => this.toPlannedCall(member, state.keys.get(member)!))
    const { byPath, plan } = callOptionOrWarn("plan", () => {
      const plan =
        this.options.plan === undefined ? all(calls.map(({ plan }) => settled(plan))) : this.options.plan(calls)
      return { plan, byPath: indexMembersByPath(members, callPathsByKey(plan, state.inside?.call), state) }
    })
    try {
      state.report = await this.runPlan(plan, calls, byPath, state, onRunningInBackground)
    } catch (error) {
      if (!(error instanceof SessionError && error.reason._tag === "LoopDetected")) throw error
      const hasOwnPlan = this.options.plan !== undefined
      const callAt = (path: string) => byPath.get(path)
      const { reasonByCall, runnable } = refuseLoopingCalls(members, error.reason.calls, callAt, hasOwnPlan)
      for (const [member, why] of reasonByCall) member.refuse(why, error)
      if (runnable.length > 0) return this.fanout(runnable, state, onRunningInBackground)
      if (reasonByCall.size === 0 || reasonByCall.size === members.length) throw error
      for (const member of members)
        member.refuse("another call of its turn keeps failing, and this one may depend on it")
      return
    }
    if (state.report.status === "refused") {
      const faults = state.report.faults.map((fault) => Judgement.ofFault(fault, "application").message)
      if (state.report.faults.some(({ _tag }) => _tag !== "OverBudget"))
        warnOnce(`no call of a turn runs: ${faults.join("; ")}`)
      throw new Error(`the plan was refused: ${faults.join("; ")}`)
    }
    const { questions, runId } = state.report
    for (const report of state.report.calls) settleMember({ runId, byPath, state }, report, questions)
    // Only the first result of a call counts, so this affects only the calls that the report lacks.
    for (const member of members) member.refuse(leftOutOfPlanMessage)
  }

  private async runPlan(
    plan: Plan,
    calls: ReadonlyArray<Call>,
    byPath: RunningFanout["byPath"],
    state: TurnState,
    onRunningInBackground: (() => void) | undefined
  ): Promise<Report> {
    // `signal` stops the turn. `abandon` does too, and also says that the framework will drop the results.
    const { abandon, inside: callerContext, isReadAtEnd, response, signal } = state
    const { concurrency, despite, drain, timeout, undo } = this.options
    const tools = [...new Set(calls.map(({ tool }) => this.toolOf(tool)))]
    const settings = omitUndefinedFields({ tools, signal, abandon, concurrency, drain, timeout, undo })
    const conversation = new Conversation(state.watcher, this.session.quarantine)
    if (callerContext !== undefined)
      return callerContext.fanout(plan, { ...settings, ...conversation.optionsInsideCall({ tools, response }) })
    const leftBehind = despite === undefined ? [] : conversation.listLeftBehind()
    const allowsWrites =
      leftBehind.length > 0 && callOptionOrWarn("despite", () => despite?.(leftBehind, calls)) === true
    const overlap = state.overlapping && this.overlaps.begin(state.overlapping, byPath, concurrency)
    const request = { tools, response, overlap, despite: allowsWrites ? leftBehind : undefined }
    const turnOptions = { ...settings, [modelTurnKey]: { conversation, request, onRunningInBackground } }
    // Subscribe to outcomes only if early results help. Listening costs about a tenth of a short turn, and a single call
    // settles with its report anyway.
    const wantsEarlyResults = calls.length > 1 && isReadAtEnd !== true
    if (!this.isListening && wantsEarlyResults) void this.deliverEarlyResults()
    const isStored = conversation.isStored(tools)
    // The id that the session will give to its next fan-out. `epoch` counts the fan-outs so far.
    const runId = `${this.session.id}.${this.session.epoch() + 1}`
    this.runningById.set(runId, { runId, byPath, state, earlyResultsRemaining: isStored ? byPath.size - 1 : Infinity })
    try {
      return await this.session.fanout(plan, turnOptions)
    } finally {
      this.runningById.delete(runId)
    }
  }

  private toPlannedCall({ id, input, settings: frameworkSettings, tool }: Member, idempotencyKey: string): Call {
    const params = jsonOf(input)
    const makePlan = (settings: CallSettings): Plan<any, any> =>
      call(this.toolOf(tool) as Tool<string, any>, params, { ...frameworkSettings, ...settings, idempotencyKey })
    return { id, tool, input, plan: makePlan({}), with: makePlan }
  }

  /** Gives each call its result as soon as it settles: see "Early results". */
  private async deliverEarlyResults(): Promise<void> {
    this.isListening = true
    for await (const { call, runId } of this.session.outcomes) {
      const running = this.runningById.get(runId)
      // A call that succeeded and was undone waits for the report: if the plan used its value, the handler itself must
      // have run the undo.
      if (running === undefined || wasUndoAttempted(call)) continue
      if (running.byPath.has(call.id) && running.earlyResultsRemaining-- <= 0) continue

      const questions =
        call.outcome === "Succeeded"
          ? []
          : this.session.questions().filter((question) => isRunOrChildOf(question.runId, runId))
      settleMember(running, call, questions)
    }
  }
}

/** The id of a child run begins with that of its parent. A further digit means another run, as in `s.1` and `s.12`. */
const isRunOrChildOf = (runId: string, parentId: string): boolean =>
  runId.startsWith(parentId) && !/^\d/.test(runId.slice(parentId.length))

/** Gives a member its report, with the watcher's advice on the next step and its notice of repeated calls. */
const settleMember = (
  { byPath, runId, state }: RunningFanout,
  call: CallReport,
  questions: ReadonlyArray<Question>
): void => {
  const { watcher } = state
  byPath.get(call.id)?.settle(watcher.withNextStep(runId, call), questions, watcher.noticeOf(runId, call.id))
}

/** The queue of a conversation, with the session that runs its turns. */
export interface OpenedConversation {
  readonly session: Session
  readonly queue: TurnQueue
}

/** Every adapter opens the session of a conversation here. The caller closes it. */
export const openConversation = async (
  sessionOptions: SessionOptions,
  toolOf: (name: string) => Tool,
  turnOptions: TurnOptions
): Promise<OpenedConversation> => {
  const session = await openSession(sessionOptions)
  return { session, queue: new TurnQueue(session, toolOf, turnOptions) }
}

/** Finds the calls in the plan, by their paths. Each may appear only once, because each has one result. */
const indexMembersByPath = (
  members: ReadonlyArray<Member>,
  paths: ReadonlyMap<string, ReadonlyArray<string>>,
  state: TurnState
): ReadonlyMap<string, Member> => {
  const byPath = new Map<string, Member>()
  for (const member of members) {
    const memberPaths = paths.get(state.keys.get(member)!) ?? []
    if (memberPaths.length > 1)
      throw new Error(`the plan of the application includes ${member.tool} (${member.id}) twice`)
    for (const path of memberPaths) {
      byPath.set(path, member)
      state.paths.set(member, path)
    }
  }
  return byPath
}

/** Waits for the promise, or rejects as a session does whose signal aborts before its fan-out starts. */
export const unlessAborted = <A>(promise: Promise<A>, signals: ReadonlyArray<AbortSignal | undefined>): Promise<A> =>
  new Promise((resolve, reject) => {
    const signal = AbortSignal.any(signals.filter((candidate) => candidate !== undefined))
    const abort = () => {
      const message = "the signal was aborted before the fan-out started, so nothing ran"
      reject(new SessionError({ _tag: "Aborted", reason: signal.reason }, message))
    }
    if (signal.aborted) return abort()
    signal.addEventListener("abort", abort, { once: true })
    void promise.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort))
  })

/** The properties that are not `undefined`. */
export const omitUndefinedFields = <T extends object>(from: T): { [K in keyof T]?: Exclude<T[K], undefined> } =>
  Object.fromEntries(Object.entries(from).filter(([, value]) => value !== undefined)) as never

/** Whether the call succeeded, but an undo of one of its effects has run or failed. */
const wasUndoAttempted = ({ effects, outcome }: CallReport): boolean =>
  outcome === "Succeeded" && effects.some(({ state }) => state === "compensated" || state === "compensationFailed")
