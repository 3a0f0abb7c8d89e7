/**
 * The facts about one call of a run that follow from its log. Only `Run` writes here; everybody else reads (invariant I8). Below them: the commands
 * that follow from the events of an instant.
 */
import type { Amounts, Shortage } from "../../Budget.ts"
import type { Acted } from "../../Decision.ts"
import type { StopReason } from "../../Format.ts"
import { describeShortage } from "../admission/account.ts"
import type { CallSpec } from "../plan/node.ts"
import { type AttemptEnd, conclude, type Conclusion, timedOut } from "./ending.ts"
import type { EffectFact, EffectState, Event, Instant, Note, Over, Reply } from "./event.ts"

/** Why a call was stopped. */
export interface Stop {
  readonly reason: StopReason
  /** The limit of its own attempt that elapsed, in milliseconds. Absent if something else stopped the call. */
  readonly timeout?: number
}

/** An effect, with what was known of it when it was last repeated, and whether the journal has its state. */
export interface KnownEffect extends EffectFact {
  readonly before: EffectState
  readonly isTold: boolean
  /** The order of the effect that this one repeats. Undos follow it until the repetition has run. */
  readonly orderBefore?: number
}

/** A question that has its reply. A further attempt that asks the same is given the same. */
export interface Answered {
  readonly prompt: string
  readonly reply: Reply
}

/** Facts that most calls lack: a call has them if it acts, asks, fails before it succeeds, or is left behind. */
export class History {
  /** By ordinal. */
  own: ReadonlyArray<KnownEffect> = []
  /** Effects of child runs, in the order in which these have closed. */
  adopted: Array<KnownEffect> = []
  /** The position of each in that list, by its order. A child run may have 100,000 effects. */
  positions: ReadonlyMap<number, number> | undefined
  /** How the attempt before the present one ended. */
  last: { readonly end: AttemptEnd; readonly error: unknown; readonly stop: Stop | undefined } | undefined
  shortage: Shortage | undefined
  leftBehind = false
  /** Attempts that ended after they had been left behind. */
  late: ReadonlyArray<number> = []
  cleanup: string | undefined
  /** The ids of its questions. */
  readonly questions = new Set<string>()
  readonly answered = new Map<number, Answered>()
  /** How many attempts only repeat one whose process had died, and the number of the last of these. */
  orphans = 0
  repeats: number | undefined
  /** Tells recovery that the handler of the last attempt has not begun, or that the call is being undone and does not run again. */
  orphan: "notBegun" | "undoing" | undefined
  /** Whether the `totalTimeout` of its last timed-out attempt elapsed, and not the `timeout`. */
  hasReachedTotal = false
}

const nothing = new History()

export class CallFacts {
  readonly spec: CallSpec
  /** Attempts that have begun. */
  attempts = 0
  /** Does the last of them still run, as far as the log knows? */
  isRunning = false
  end: AttemptEnd | undefined
  stop: Stop | undefined
  /** All calls of an instant share it. */
  startedAt: Instant | undefined
  settledAt: Instant | undefined
  /** The effects as they were when the call settled. A late undo does not change its report. */
  reported: ReadonlyArray<KnownEffect> | undefined
  /** The outcome of a settled call. Absent for a success, which follows from the end of the call. */
  private concluded: Conclusion | undefined
  private more: History | undefined

  constructor(spec: CallSpec) {
    this.spec = spec
  }

  /** To be read. */
  get history(): Readonly<History> {
    return this.more ?? nothing
  }

  /** To be written. */
  get writable(): History {
    return (this.more ??= new History())
  }

  get effects(): ReadonlyArray<KnownEffect> {
    const { adopted, own } = this.history
    return adopted.length === 0 ? own : [...own, ...adopted]
  }

  /** The effects that this call must undo for child runs that did not continue after a crash. */
  get leftovers(): ReadonlyArray<KnownEffect> {
    const { adopted, leftBehind } = this.history
    if (adopted.length === 0) return adopted
    return leftBehind
      ? []
      : adopted.filter(({ isLeftover, state }) => isLeftover === true && (state === "committed" || state === "unknown"))
  }

  /** Fixed when the call has settled. */
  get conclusion(): Conclusion | undefined {
    const { concluded, end, settledAt } = this
    if (concluded !== undefined || settledAt === undefined || end?._tag !== "success") return concluded
    return { outcome: { _tag: "Succeeded", value: end.value } }
  }

  /** Nothing can change its outcome any more. */
  settle(now: Instant): void {
    const { attempts, effects, end, history, stop } = this
    this.settledAt = now
    this.reported = effects
    if (end?._tag === "success") return
    this.concluded = conclude({
      attempts,
      acted: effects.some(hasActed),
      inDoubt: effects.some(({ state }) => state === "unknown" || state === "running"),
      end,
      lastError: history.last?.error,
      afterTimeout: history.last?.stop && history.last.end,
      stoppedBy: stop?.reason,
      timeout: stop?.timeout
    })
  }

  /** An attempt has ended or was left behind, or the call will not start. */
  endAttempt(event: Over): void {
    const { attempt, cleanup, effect, end, inside, refusal, shortage } = event
    // an attempt that did not begin after all
    if (end._tag === "refused" && attempt === this.attempts && --this.attempts === 0) this.startedAt = undefined
    this.isRunning = false
    this.end = end
    if (shortage !== undefined) this.writable.shortage = shortage
    if (refusal === "budget") {
      // a budget that lets no further attempt start leaves the call as its last one ended
      const { last } = this.history
      if (last === undefined) this.stop = { reason: { source: "budget", reason: describeShortage(shortage!) } }
      else [this.end, this.stop] = [last.end, last.stop]
    }
    if (effect !== undefined) this.writable.own = withImplicit(this.history.own, effect)
    if (cleanup !== undefined) this.addCleanup(cleanup)
    if (event.type !== "leftBehind") return
    const more = this.writable
    more.leftBehind = true
    more.own = more.own.map(asSeen)
    this.setAdopted(adopt(more.adopted, inside ?? []))
  }

  /** Another attempt follows. */
  retry({ end, isOrphan }: Over): void {
    const more = this.writable
    more.orphan = undefined
    if (isOrphan === true) {
      more.orphans++
      more.repeats = this.attempts + 1
    } else more.last = { end, error: this.lastError, stop: this.stop }
    this.end = undefined
    this.stop = undefined
  }

  /** No other attempt follows after all: the call ends as its last one did, unless the schedule itself has failed. */
  giveUp({ end, shortage }: Extract<Event, { readonly type: "gaveUp" }>): void {
    const last = this.history.last!
    this.end = end ?? last.end
    this.stop = last.stop
    if (shortage !== undefined) this.writable.shortage = shortage
  }

  note(note: Note): void {
    switch (note.type) {
      case "intended":
        return this.intend(note.effect)
      case "effect":
        return this.learn(note)
      case "undoingOrphan": {
        const more = this.writable
        more.orphan = "undoing"
        more.own = note.effect === undefined ? more.own.map(asSeen) : withImplicit(more.own, note.effect)
        return
      }
      case "question":
        this.writable.questions.add(note.question.id)
        // an answer that its handler could not take counts no more
        if (this.history.answered.get(note.ordinal)?.prompt === note.question.prompt)
          this.history.answered.delete(note.ordinal)
        return
      case "childClosed":
        this.setAdopted(adopt(withoutDoubts(this.history.adopted, note.place), note.effects))
        if (note.hasLeftBehind) this.writable.leftBehind = true
        return
      case "late":
        if (note.isUndo !== true) this.writable.late = [...this.history.late, note.attempt]
        return
      case "cleanupFailed":
        return this.addCleanup(note.cleanup)
      case "strayed":
        this.writable.leftBehind = true
        return
      case "notBegun":
        this.writable.orphan = "notBegun"
    }
  }

  private addCleanup(text: string): void {
    const { cleanup } = this.history
    this.writable.cleanup = cleanup === undefined ? text : `${cleanup}\n${text}`
  }

  /** An effect is about to start. */
  private intend(effect: EffectFact): void {
    const { own } = this.history
    const known = own.find(({ ordinal }) => ordinal === effect.ordinal)
    // what it answered before stays known, whatever comes of the repetition
    const value = known?.hasValue === true ? { value: known.value, hasValue: true } : {}
    const before = { before: known?.state ?? "absent", isTold: known?.isTold ?? false } as const
    const order = known === undefined ? {} : { orderBefore: known.orderBefore ?? known.order }
    const rest = own.filter((one) => one !== known)
    this.writable.own = [...rest, { ...effect, ...value, ...before, ...order }].sort((a, b) => a.ordinal - b.ordinal)
  }

  /** More is known of an effect: its end, or that of its undo. */
  private learn(note: Extract<Note, { readonly type: "effect" }>): void {
    this.changeEffect(note.order, ({ orderBefore, ...effect }) => ({
      ...effect,
      ...(orderBefore !== undefined && note.state === "absent" && note.why !== "failure" ? { orderBefore } : {}),
      state: note.state === "absent" ? effect.before : strongest(effect, note.state),
      ...("value" in note ? { value: note.value, hasValue: true } : {}),
      ...(note.error === undefined ? {} : { error: note.error }),
      // if nothing happened, the earlier state may still have to be told
      isTold: note.state === "absent" ? effect.isTold : true
    }))
  }

  private setAdopted(effects: ReadonlyArray<KnownEffect>): void {
    this.writable.adopted = [...effects]
    this.writable.positions = new Map(effects.map(({ order }, i) => [order, i]))
  }

  effectOf(order: number): KnownEffect | undefined {
    const { adopted, own, positions } = this.history
    const position = positions?.get(order)
    return position === undefined ? own.find((effect) => effect.order === order) : adopted[position]
  }

  changeEffect(order: number, change: (effect: KnownEffect) => KnownEffect): void {
    const more = this.writable
    const position = more.positions?.get(order)
    if (position === undefined) more.own = more.own.map((effect) => (effect.order === order ? change(effect) : effect))
    else more.adopted[position] = change(more.adopted[position]!)
  }

  /** Attempts that have begun, without those that only repeat one whose process had died. */
  get tries(): number {
    return this.attempts - this.history.orphans
  }

  /** The error of the last attempt: of its timeout, or as it answered. */
  get lastError(): unknown {
    if (this.stop?.timeout !== undefined) return timedOut(this.stop.timeout)
    return this.end !== undefined && "error" in this.end ? this.end.error : undefined
  }
}

/** An effect that was committed before its repetition stays committed, however that ends. */
const strongest = ({ before }: KnownEffect, state: KnownEffect["state"]): KnownEffect["state"] =>
  before === "committed" && state === "unknown" ? before : state

/** May this effect have happened, and not have been undone? */
export const hasActed = ({ state }: EffectFact): boolean => state !== "absent" && state !== "compensated"

/** Sums up the effects of a call for the policies. An effect that can be undone is undone, even beside one that cannot. */
export const actedOf = (
  effects: ReadonlyArray<EffectFact>,
  canUndo: (effect: EffectFact) => boolean,
  mayStillAct: boolean
): Acted => {
  let acted: Acted = "no"
  for (const effect of effects) {
    if (!hasActed(effect)) continue
    if (!mayStillAct && effect.state !== "compensationFailed" && canUndo(effect)) return "undoable"
    acted = "stuck"
  }
  return acted
}

/** Adds the effects of a child run to those of its caller. A further attempt repeats them under the same keys. */
const adopt = (adopted: ReadonlyArray<KnownEffect>, effects: ReadonlyArray<EffectFact>): ReadonlyArray<KnownEffect> => {
  if (effects.length === 0) return adopted
  const byKey = new Map(adopted.map((effect) => [effect.key, effect]))
  for (const effect of effects) {
    const before = byKey.get(effect.key)
    if (effect.state === "absent") continue
    if (before === undefined || replaces(effect, before))
      byKey.set(effect.key, { before: "absent", isTold: false, ...effect })
  }
  return [...byKey.values()]
}

const replaces = (effect: EffectFact, before: EffectFact): boolean => {
  const isSame = before.order === effect.order || (before.origin !== undefined && before.origin === effect.origin)
  // a child run never learns that its caller has undone an effect
  if (isSame) return before.state !== "compensated" && before.state !== "compensationFailed"
  return !hasActed(before) || effect.state === "committed"
}

/** Removes the effects that were in doubt inside the run at this place. That run may have found out that they never happened. */
const withoutDoubts = (adopted: ReadonlyArray<KnownEffect>, place: string | undefined): ReadonlyArray<KnownEffect> =>
  place === undefined
    ? adopted
    : adopted.filter(({ origin = "", state }) => {
        const isInside = origin === place || origin.startsWith(`${place}/`) || origin.startsWith(`${place}@`)
        return !isInside || state !== "unknown"
      })

/** Adds the one effect of a tool that commits at start. What an earlier attempt committed stays committed. */
export const withImplicit = (own: ReadonlyArray<KnownEffect>, effect: EffectFact): ReadonlyArray<KnownEffect> => {
  const known = own.find(({ ordinal }) => ordinal === 0)
  const before = known?.state ?? "absent"
  const state = before === "committed" || effect.state === "absent" ? before : effect.state
  return [{ ...known, ...effect, before, state, isTold: false }, ...own.slice(known === undefined ? 0 : 1)]
}

/** The effect as it is known to somebody who does not wait to learn more. */
export const asSeen = (effect: KnownEffect): KnownEffect =>
  effect.state === "running" ? { ...effect, state: "unknown", isTold: false } : effect

// ---- what follows from events

/** A timer that runs. */
export interface Due {
  readonly type: "grace" | "stagger" | "deadline" | "retryDue"
  readonly node: number
  readonly at: number
  /** The rest of a paused deadline; milliseconds. */
  readonly left?: number
}

/** The commands that follow from one instant: first stops, then undos, then starts. A call is given by its index. */
export class Commands {
  readonly stops: Array<number> = []
  /** Calls that are over without an attempt that would have to be stopped. */
  readonly drops: Array<number> = []
  /** Calls that are over, but settle only when their open questions have been withdrawn. */
  readonly withdrawals: Array<CallFacts> = []
  readonly settled: Array<CallFacts> = []
  readonly undos: Array<number> = []
  readonly timers: Array<Due> = []
  /** Calls to be approved before they start. */
  readonly approvals: Array<number> = []
  /** Calls that need a grant of the session. */
  readonly requests: Array<number> = []
  readonly starts: Array<number> = []
  readonly resumes: Array<number> = []
}

/** Hears what a run does, in the order in which it happens. The journal implements this. */
export interface Trace {
  readonly queued: (call: CallFacts) => void
  readonly started: (call: CallFacts, reserved: Amounts | undefined) => void
  /** `attempt`: which one is over, or did not begin. */
  readonly over: (event: Over, call: CallFacts, attempt: number) => void
  /** The owner has left. */
  readonly abandoned: (reason: StopReason) => void
  readonly decided: (node: number) => void
  readonly stopRequested: (call: CallFacts) => void
  /** The state of an effect, as it is known now. */
  readonly effect: (call: CallFacts, effect: EffectFact) => void
  readonly settled: (call: CallFacts) => void
  readonly note: (note: Note, call: CallFacts) => void
}
