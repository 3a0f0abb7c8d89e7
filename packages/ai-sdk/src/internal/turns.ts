/**
 * Runs turns: calls of a turn → plan of the application → fan-out → one result for each call.
 *
 * | a turn starts while | then it |
 * | --- | --- |
 * | nothing runs | runs |
 * | a call runs that made these calls itself | runs as part of that call |
 * | other calls of the same turn run, or calls of a turn that was stopped | waits for their end, then runs |
 * | another turn runs, and either this turn repeats an approval or the running turn repeats one that this turn claimed | waits for its end, then runs |
 * | another turn runs | is refused, and none of its calls start |
 *
 * Each call gets its result as soon as it settles, at the latest with the report. No call stays without a result.
 */
import {
  all,
  call,
  Judgement,
  settled,
  SessionError,
  type CallReport,
  type ExecuteContext,
  type Plan,
  type Question,
  type Report,
  type Session,
  type Tool
} from "@toolscope/promise"
import type { ModelMessage } from "ai"
import { type Approval, approvalsIn, claimHere, giveBack, hold, remember, remembered, takeHeld } from "./approvals.ts"
import type { Arrival, Inside } from "./arrival.ts"
import { applyEdit } from "./edits.ts"
import { limitOf, whyExpired } from "./expiry.ts"
import type { Gathered } from "./gather.ts"
import { jsonOf } from "./json.ts"
import { pathsOf } from "./paths.ts"
import { whenAborted, wholeOf } from "./signals.ts"
import type { Call, CallSettings, Options, Turn } from "./types.ts"

/** The turn whose fan-out the session is running. */
interface Running {
  readonly messages: object
  readonly signal: AbortSignal
  readonly ended: Promise<void>
  /** The approvals that this turn repeats. A turn that claimed one belongs to the same conversation, even if its messages differ. */
  readonly repeats: ReadonlySet<string>
  runId: string
  byPath: ReadonlyMap<string, Arrival>
}

/** A turn from its start to its report. */
interface State {
  readonly number: number
  readonly inside: Inside | undefined
  readonly arrivals: ReadonlyArray<Arrival>
  readonly approvals: ReadonlyMap<string, Approval>
  /** The calls whose approvals this turn has claimed. */
  readonly claimed: Set<Arrival>
  /** The calls whose approvals another turn has claimed. They wait for that turn's results. */
  readonly repeated: Set<Arrival>
  readonly signal: AbortSignal
  /** Aborted when the AI SDK no longer wants the results. */
  readonly abandon: AbortSignal
  readonly keys: ReadonlyMap<Arrival, string>
  readonly paths: Map<Arrival, string>
  report: Report | undefined
}

export class Turns {
  private readonly session: Session
  private readonly tools: ReadonlyMap<string, Tool>
  private readonly options: Options<any>
  private readonly byKey: Map<string, Arrival>
  private readonly open = new Set<Promise<void>>()
  private readonly begunInside = new WeakMap<ExecuteContext, number>()
  /** For each call that made calls itself: those calls as text, by their keys, over all of its attempts. */
  private readonly madeInside = new WeakMap<Arrival, Map<string, string>>()
  private running: Running | undefined
  private begun = 0
  /** The messages of the last turn, and how many of them the user wrote. */
  private heard: { readonly messages: object; readonly count: number } | undefined

  constructor(session: Session, tools: ReadonlyMap<string, Tool>, byKey: Map<string, Arrival>, options: Options<any>) {
    this.session = session
    this.tools = tools
    this.byKey = byKey
    this.options = options
    void this.giveAsTheySettle()
  }

  /** Waits until no turn is left. */
  async ended(): Promise<void> {
    while (this.open.size > 0) await Promise.all(this.open)
  }

  isRunning(): boolean {
    return this.open.size > 0
  }

  run({ arrivals, messages }: Gathered): void {
    for (const inside of new Set(arrivals.map(({ inside }) => inside))) {
      const turn = this.turn(
        messages,
        inside,
        arrivals.filter((arrival) => arrival.inside === inside)
      )
      this.open.add(turn)
      void turn.finally(() => this.open.delete(turn))
    }
  }

  private async turn(messages: object, inside: Inside | undefined, arrivals: ReadonlyArray<Arrival>): Promise<void> {
    const { abandon, forget, signal } = wholeOf(arrivals, this.options.signal)
    const stopped = whenAborted(signal)
    const approvals = approvalsIn(Array.isArray(messages) ? messages : [])
    const number = ++this.begun
    const keys = this.keysOf(number, inside, arrivals, approvals)
    const claimed = new Set<Arrival>()
    const repeated = new Set<Arrival>()
    const paths = new Map<Arrival, string>()
    const state: State = {
      number,
      inside,
      arrivals,
      approvals,
      claimed,
      repeated,
      signal,
      abandon,
      keys,
      paths,
      report: undefined
    }
    let refusal: Error | undefined
    try {
      const allowed = await this.claim(state, stopped)
      for (const [arrival, key] of keys) this.byKey.set(key, arrival)
      if (allowed.length > 0)
        await (inside === undefined ? this.alone(messages, allowed, state) : this.fanout(allowed, state))
    } catch (error) {
      refusal = error instanceof Error ? error : new Error(String(error))
      for (const arrival of arrivals) if (!repeated.has(arrival)) arrival.refuse(wordingOf(refusal), refusal)
    }
    for (const [arrival, key] of keys) {
      if (this.byKey.get(key) === arrival) this.byKey.delete(key)
      const approval = approvals.get(arrival.id)
      if (approval !== undefined && claimed.has(arrival) && neverStarted(arrival)) giveBack(approval.id)
    }
    // Waiting any earlier could deadlock: the other turn may be waiting for one of this turn's calls.
    for (const arrival of repeated) await Promise.race([arrival.result, stopped.then(() => arrival.abandon())])
    forget()
    this.tell(state, refusal)
  }

  /**
   * Every turn gives its calls new keys. An approved call has the same key wherever its approval is used. Inside of another call, a further
   * attempt of that call may ask its model again: a call that it repeats keeps its key, and a different one under the same id gets its own.
   */
  private keysOf(
    number: number,
    inside: Inside | undefined,
    arrivals: ReadonlyArray<Arrival>,
    approvals: ReadonlyMap<string, Approval>
  ): ReadonlyMap<Arrival, string> {
    let turn = `${this.session.id}.turn${number}`
    let made = new Map<string, string>()
    if (inside !== undefined) {
      made = this.madeInside.get(inside.arrival) ?? made
      this.madeInside.set(inside.arrival, made)
      const nth = (this.begunInside.get(inside.context) ?? 0) + 1
      this.begunInside.set(inside.context, nth)
      turn = `${inside.context.idempotencyKey}/turn${nth}`
    }
    const used = new Set<string>()
    return new Map(
      arrivals.map((arrival) => {
        const approval = approvals.get(arrival.id)
        const text = JSON.stringify([arrival.tool, jsonOf(arrival.input)])
        let key = approval === undefined ? `${turn}/${arrival.id}` : `approval/${approval.id}`
        while (used.has(key) || (made.get(key) ?? text) !== text) key += "+"
        used.add(key)
        made.set(key, text)
        return [arrival, key]
      })
    )
  }

  /** Returns the calls that may run. If an approval was used before, its call gets the earlier result. */
  private async claim(
    { approvals, arrivals, claimed: mine, repeated, signal }: State,
    stopped: Promise<false>
  ): Promise<ReadonlyArray<Arrival>> {
    const { claim = claimHere } = this.options
    let failure: Error | undefined
    const claimed = await Promise.all(
      arrivals.map(async (arrival) => {
        if (arrival.given !== undefined) return []
        const approval = approvals.get(arrival.id)
        if (approval === undefined) return [arrival]
        const { id, isOutdated } = approval
        if (isOutdated) {
          arrival.refuse("the approval is for an earlier call with the same id; this call needs an approval of its own")
          return []
        }
        // before the claim, so that the person can correct the edit
        const wrongEdit = await Promise.race([applyEdit(arrival, approval, this.options.allowEdits), stopped])
        if (wrongEdit !== undefined && remembered(id) === undefined) {
          arrival.refuse(wrongEdit === false ? "stopped by the caller" : wrongEdit)
          return []
        }
        try {
          if (wrongEdit === undefined && (takeHeld(id) || (await Promise.race([claim(id), stopped])))) {
            mine.add(arrival)
            remember(id, arrival.result)
            // after the claim, because a call that has run must not be reported as expired
            const expired = whyExpired(approval, limitOf(this.options, arrival.tool))
            if (expired !== undefined) arrival.refuse(expired)
            return expired === undefined ? [arrival] : []
          }
        } catch (cause) {
          // The model reads this message, and a database error may contain credentials.
          failure = new Error("an approval could not be checked: try again later", { cause })
          arrival.refuse(failure.message, failure)
          return []
        }
        const before = remembered(id)
        if (before === undefined)
          arrival.refuse(
            signal.aborted
              ? "stopped by the caller"
              : "its approval has already been used elsewhere: look for the result there"
          )
        else {
          repeated.add(arrival)
          void before.then((result) => {
            arrival.give(result)
          })
        }
        return []
      })
    )
    if (failure === undefined || this.options.plan === undefined) return claimed.flat()
    // the application's plan may tie the other calls to the unchecked one, as `atomic` does
    for (const { id } of mine) hold(approvals.get(id)!.id)
    throw failure
  }

  /** Runs the turn in the session, which allows one at a time. */
  private async alone(messages: object, arrivals: ReadonlyArray<Arrival>, state: State): Promise<void> {
    const approvalsOf = (calls: ReadonlySet<Arrival>) => [...calls].map(({ id }) => state.approvals.get(id)!.id)
    const repeats = new Set(approvalsOf(state.repeated))
    for (let before = this.running; before !== undefined; before = this.running) {
      const isRelated = repeats.size > 0 || approvalsOf(state.claimed).some((id) => before.repeats.has(id))
      if (before.messages !== messages && !before.signal.aborted && !isRelated) {
        throw new Error("another turn is still running: call toolscope() once for each conversation")
      }
      await before.ended
    }
    this.noticeUser(messages)
    let end = () => {}
    const ended = new Promise<void>((resolve) => {
      end = resolve
    })
    this.running = { messages, signal: state.signal, ended, repeats, runId: "", byPath: new Map() }
    try {
      await this.fanout(arrivals, state, this.running)
    } finally {
      this.running = undefined
      end()
    }
  }

  /** A new message of the user lifts the loop guard. An application may send the whole conversation, or only its end. */
  private noticeUser(messages: object): void {
    if (!Array.isArray(messages) || this.heard?.messages === messages) return
    const isUsers = (messages as ReadonlyArray<ModelMessage>).map(({ role }) => role === "user")
    const count = isUsers.filter(Boolean).length
    if (isUsers.at(-1) === true || count > (this.heard?.count ?? 0)) this.session.forgetFailures()
    this.heard = { messages, count }
  }

  private async fanout(arrivals: ReadonlyArray<Arrival>, state: State, running?: Running): Promise<void> {
    const calls = arrivals.map((arrival) => this.callOf(arrival, state.keys.get(arrival)!))
    const plan =
      this.options.plan === undefined ? all(calls.map(({ plan }) => settled(plan))) : this.options.plan(calls)
    const byPath = this.place(arrivals, pathsOf(plan, state.inside?.context.call), state)
    try {
      if (running !== undefined) {
        running.byPath = byPath
        running.runId = `${this.session.id}.${this.session.epoch() + 1}`
      }
      state.report = await this.begin(plan, calls, state)
    } catch (error) {
      const failed = error instanceof SessionError && error.reason._tag === "LoopDetected" ? error.reason.calls : []
      const rest = arrivals.filter((arrival) => !failed.some(({ id }) => id === state.paths.get(arrival)))
      if (rest.length === arrivals.length || rest.length === 0) throw error
      for (const { error: last, id, times } of failed) {
        byPath.get(id)?.refuse(`failed ${times} times with the same error (${last}): try something else`)
      }
      // the application's plan may tie the other calls to those that keep failing, as `atomic` does
      if (this.options.plan !== undefined)
        for (const arrival of rest)
          arrival.refuse("another call of its turn keeps failing, and this one may depend on it")
      else await this.fanout(rest, state, running)
      return
    }
    if (state.report.status === "refused") {
      const faults = state.report.faults.map((fault) => Judgement.ofFault(fault, "application").message)
      throw new Error(`the plan was refused: ${faults.join("; ")}`)
    }
    for (const report of state.report.calls) byPath.get(report.id)?.settle(report, state.report.questions)
    for (const arrival of arrivals) arrival.refuse("the plan of the application does not include it")
  }

  private async begin(plan: Plan, calls: ReadonlyArray<Call>, { abandon, inside, signal }: State): Promise<Report> {
    const { concurrency, despite, drain, timeout, undo } = this.options
    const settings = {
      signal,
      abandon,
      ...(concurrency === undefined ? {} : { concurrency }),
      ...(drain === undefined ? {} : { drain }),
      ...(timeout === undefined ? {} : { timeout }),
      ...(undo === undefined ? {} : { undo })
    }
    if (inside !== undefined) return inside.context.fanout(plan, settings)
    const left = this.session.quarantine.list()
    const isBegun = left.length > 0 && despite?.(left, calls) === true
    return this.session.fanout(plan, isBegun ? { ...settings, despite: left.map(({ id }) => id) } : settings)
  }

  private callOf({ id, input, tool }: Arrival, idempotencyKey: string): Call {
    const params = jsonOf(input)
    const make = (settings: CallSettings): Plan<any, any> =>
      call(this.tools.get(tool)! as Tool<string, any>, params, { ...settings, idempotencyKey })
    return { id, tool, input, plan: make({}), with: make }
  }

  /** Finds the calls in the plan, by their paths. Each may appear only once, because each has one result. */
  private place(
    arrivals: ReadonlyArray<Arrival>,
    paths: ReadonlyMap<string, ReadonlyArray<string>>,
    state: State
  ): ReadonlyMap<string, Arrival> {
    const byPath = new Map<string, Arrival>()
    for (const arrival of arrivals) {
      const places = paths.get(state.keys.get(arrival)!) ?? []
      if (places.length > 1)
        throw new Error(`the plan of the application includes ${arrival.tool} (${arrival.id}) twice`)
      for (const path of places) {
        byPath.set(path, arrival)
        state.paths.set(arrival, path)
      }
    }
    return byPath
  }

  private async giveAsTheySettle(): Promise<void> {
    for await (const { call, runId } of this.session.outcomes) {
      // wait for the report of an undone call: if the plan used its value, the handler itself must have run the undo
      if (runId !== this.running?.runId || hasUndo(call)) continue
      // the id of a child run begins with that of its parent
      const isOwn = ({ runId: own }: Question) => own.startsWith(runId) && !/^\d/.test(own.slice(runId.length))
      const questions = call.outcome === "Succeeded" ? [] : this.session.questions().filter(isOwn)
      this.running.byPath.get(call.id)?.settle(call, questions)
    }
  }

  private tell({ arrivals, inside, number, paths, report }: State, refusal: Error | undefined): void {
    const { onReport } = this.options
    if (onReport === undefined) return
    const reports = new Map<string, CallReport>(report?.calls.map((report) => [report.id, report]))
    const turn: Turn = {
      number,
      ...(inside === undefined ? {} : { inside: inside.arrival.id }),
      calls: arrivals.map((arrival) => {
        const { editedParams, given, id, tool } = arrival
        const path = paths.get(arrival)
        const report = path === undefined ? undefined : reports.get(path)
        const error = given?._tag === "Error" ? given.error : undefined
        return {
          id,
          tool,
          outcome: report?.outcome ?? error?.outcome ?? "Succeeded",
          ...(path === undefined ? {} : { path }),
          ...(report === undefined ? {} : { report }),
          ...(editedParams === undefined ? {} : { editedParams }),
          ...(error === undefined ? {} : { error })
        }
      }),
      ...(report === undefined ? {} : { report }),
      ...(refusal === undefined ? {} : { refusal })
    }
    try {
      void Promise.resolve(onReport(turn)).catch(() => {})
    } catch {
      // ignored, as a rejection is
    }
  }
}

/** The message for the model if its whole turn was refused. */
const wordingOf = (error: Error): string => {
  if (!(error instanceof SessionError)) return error.message
  const { reason } = error
  switch (reason._tag) {
    case "NotDrained":
      return `${reason.leftBehind.map(({ tool }) => tool).join(", ")} from an earlier turn may still act: try again later`
    case "BudgetExceeded":
      return `budget exceeded (${reason.name}: ${reason.used} of ${reason.limit} used)`
    case "Aborted":
      return "stopped by the caller"
    case "Closed":
      return "the conversation is closed"
    default:
      return error.message
  }
}

const hasUndo = ({ effects, outcome }: CallReport): boolean =>
  outcome === "Succeeded" && effects.some(({ state }) => state === "compensated" || state === "compensationFailed")

const neverStarted = ({ given }: Arrival): boolean => given?._tag === "Error" && given.error.outcome === "Skipped"
