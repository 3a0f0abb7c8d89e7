/**
 * Sorts a whole journal: which run belongs to which session, which child run to which call, and which events continue a suspended run. Draws no
 * conclusions.
 *
 * `inside` is the attempt that started a child run or a session. `program` marks the session of a job. Custom laws can
 * reach the public members here through `Run`, so their names are fixed.
 */
import type { Record } from "../../Ledger.ts"
import type { Event, EventOf } from "./eventTypes.ts"
import type { Index } from "./traces.ts"

/**
 * @since 0.1.0
 */
export interface Run {
  readonly id: string
  /** In the order of the journal. */
  readonly events: ReadonlyArray<Event>
  /** The records of its tools, if there is a ledger. */
  readonly ledger: ReadonlyArray<Record> | undefined
  /** The tolerance for times, in milliseconds. */
  readonly tolerance: number
  /** True if the run may not have closed yet. */
  readonly incomplete: boolean
  readonly index: Index
  /** The whole journal. */
  readonly whole: Whole
}

/** The attempt in which a child run or a session was started. */
export interface CallerAttempt {
  readonly run: string
  readonly call: string
  readonly attempt: number
}

/** A session, according to its journal. */
export interface Session {
  readonly id: string
  /** The session's own events, whose types begin with `session.`. */
  readonly events: ReadonlyArray<Event>
  readonly opened: EventOf<"session.opened"> | undefined
  readonly closed: EventOf<"session.closed"> | undefined
  /** The fan-outs of the session in order, without child runs. */
  readonly cohorts: ReadonlyArray<Run>
  /** These fan-outs with all child runs, including those in sessions of handlers. */
  readonly runs: ReadonlyArray<Run>
  readonly tolerance: number
  readonly incomplete: boolean
  readonly whole: Whole
}

export class Whole {
  readonly runs = new Map<string, Run>()
  readonly sessions = new Map<string, Session>()
  readonly events: ReadonlyArray<Event>
  /** Whether `Session.journal` has read the events from a log. */
  readonly isFromLog: boolean
  /** The `session.opened` events that mark restarts. Only a journal rebuilt from a log has them. */
  readonly restarts: ReadonlyArray<Event>
  private readonly positions: ReadonlyMap<Event, number>
  private readonly eventsByRun = new Map<string, Array<Event>>()
  private readonly openingByRun = new Map<string, EventOf<"fanout.opened">>()
  /** If a handler runs again, it opens its session again. */
  private readonly sessionOpenings = new Map<string, ReadonlyArray<EventOf<"session.opened">>>()
  /** The ids of child runs, by the run and call that started them. */
  private readonly childRunsByCall = new Map<string, Array<string>>()
  /** After a resume, a child run gets a new id if its handler runs again. Maps each such id to the first one. */
  private readonly firstIds = new Map<string, string>()
  /** Maps the first id of such a run to its last one. */
  private readonly lastIds = new Map<string, string>()
  /** The runs that still had events under an earlier id after they had continued under a new one. */
  private readonly overlappingRuns = new Set<string>()
  /** The waits for writes in flight, each with the place of the next event. They change only time limits, so `events` omits them. */
  readonly delays: Array<EventOf<"call.delayed"> & { readonly place: number }> = []
  /** The attempt in which each run was started. */
  private readonly callerByRun = new Map<string, CallerAttempt>()

  constructor(events: ReadonlyArray<Event>) {
    // progress events are for observers only
    this.events = events.filter(({ type }) => type !== "attempt.progress" && type !== "call.delayed")
    this.positions = new Map(this.events.map((event, place) => [event, place]))
    let place = 0
    for (const event of events)
      if (event.type === "call.delayed") this.delays.push({ ...event, place })
      else if (event.type !== "attempt.progress") place++
    for (const event of this.events) {
      if (event.type === "session.opened")
        this.sessionOpenings.set(event.session, [...(this.sessionOpenings.get(event.session) ?? []), event])
      if (isSessionEvent(event)) continue
      if (event.type === "fanout.resumed") this.linkResumedRun(event)
      const id = this.idOf(event.run)
      if ((this.lastIds.get(id) ?? event.run) !== event.run) this.overlappingRuns.add(id)
      const runEvents = this.eventsByRun.get(id)
      if (runEvents === undefined) this.eventsByRun.set(id, [event])
      else runEvents.push(event)
      if (event.type === "fanout.opened") {
        if (!this.openingByRun.has(id)) this.openingByRun.set(id, event)
        if (event.inside !== undefined) this.callerByRun.set(event.run, event.inside)
      }
    }
    this.isFromLog = this.events.some((event) => event.type === "session.opened" && event.fromLog === true)
    this.restarts = [...this.sessionOpenings.values()].flatMap((openings) =>
      openings.slice(1).filter(({ fromLog, program }) => fromLog === true && program === true)
    )
    for (const id of this.eventsByRun.keys()) {
      const { inside } = this.insideRun(id)
      if (inside === undefined) continue
      const key = `${inside.run} ${inside.call}`
      this.childRunsByCall.set(key, [...(this.childRunsByCall.get(key) ?? []), id])
    }
  }

  /** All runs with their events. */
  get all(): Iterable<readonly [string, ReadonlyArray<Event>]> {
    return this.eventsByRun
  }

  /** The position of an event in the journal, or -1. */
  place(event: Event): number {
    return this.positions.get(event) ?? -1
  }

  /** The first id of the run to which this id belongs. */
  idOf(run: string): string {
    return this.firstIds.get(run) ?? run
  }

  runOf({ run }: { readonly run: string }): Run | undefined {
    return this.runs.get(this.idOf(run))
  }

  /**
   * Finds the run that is being resumed: the one with the same id or, in a handler that runs again, the one with the
   * same caller and suffix.
   */
  private linkResumedRun({ inside, run }: EventOf<"fanout.resumed">): void {
    if (inside === undefined) return
    this.callerByRun.set(run, inside)
    if (this.eventsByRun.has(this.idOf(run))) return
    const positionKeyOf = (id: string, { call, run }: CallerAttempt) =>
      `${this.idOf(run)} ${call} ${childRunSuffixOf(id)}`
    const positionKey = positionKeyOf(run, inside)
    const earlierRun = [...this.callerByRun].findLast(
      ([id, inside]) => id !== run && positionKeyOf(id, inside) === positionKey
    )
    if (earlierRun === undefined) return
    this.firstIds.set(run, this.idOf(earlierRun[0]))
    this.lastIds.set(this.idOf(run), run)
  }

  /**
   * Did the run or a run around it continue under a new id while a caller that was left behind still ran it under the
   * old one?
   */
  isTangled(run: string): boolean {
    const { inside } = this.insideRun(run)
    return this.overlappingRuns.has(run) || (inside !== undefined && this.isTangled(inside.run))
  }

  /**
   * The attempt in which a run was started, directly or through its session. After a resume, the latest such attempt. `isOwn` is true if the
   * handler started the run directly.
   */
  insideRun(run: string): { readonly inside: CallerAttempt | undefined; readonly isOwn: boolean } {
    const opened = this.openingByRun.get(run)
    if (opened?.inside !== undefined) {
      const lastEvent = this.eventsByRun.get(run)!.at(-1)!
      const inside = this.callerByRun.get(lastEvent.run) ?? opened.inside
      return { inside: { ...inside, run: this.idOf(inside.run) }, isOwn: true }
    }
    const lastEvent = this.eventsByRun.get(run)?.at(-1)
    const openings = opened === undefined ? [] : (this.sessionOpenings.get(opened.session) ?? [])
    const caller = openings.findLast((event) => this.place(event) < this.place(lastEvent!))?.inside
    return { inside: caller === undefined ? undefined : { ...caller, run: this.idOf(caller.run) }, isOwn: false }
  }

  /** Like {@link insideRun}, at the time of an event. */
  insideAt({ run }: { readonly run: string }): CallerAttempt | undefined {
    const inside = this.callerByRun.get(run)
    return inside === undefined ? this.insideRun(this.idOf(run)).inside : { ...inside, run: this.idOf(inside.run) }
  }

  /** Is `run` the same as `outer`, or one of its child runs at any depth? */
  isWithin(run: string, outer: string): boolean {
    for (let at: string | undefined = run; at !== undefined; at = this.insideRun(at).inside?.run)
      if (at === outer) return true
    return false
  }

  /** Is the run a child run of this attempt, at any depth? */
  isInside(run: string, outer: string, call: string, attempt: number): boolean {
    for (let { inside } = this.insideRun(run); inside !== undefined; inside = this.insideRun(inside.run).inside)
      if (inside.run === outer && inside.call === call && inside.attempt === attempt) return true
    return false
  }

  /** All events of a call's child runs at any depth, in order. */
  eventsInside(run: string, call: string, isMember: (run: string) => boolean = () => true): ReadonlyArray<Event> {
    if (!this.childRunsByCall.has(`${run} ${call}`)) return []
    const isChildOfCall = (id: string): boolean => {
      const { inside } = this.insideRun(id)
      if (inside === undefined || !isMember(id)) return false
      return (inside.run === run && inside.call === call) || isChildOfCall(inside.run)
    }
    const childRunIds = [...this.eventsByRun.keys()].filter(isChildOfCall)
    return childRunIds.flatMap((id) => this.eventsByRun.get(id)!).sort((a, b) => this.place(a) - this.place(b))
  }

  /** Did the run close after its caller had been left behind? Then its result is not part of the caller's. */
  outlives(run: string): boolean {
    const { inside } = this.insideRun(run)
    const leftBehindEvent = this.leftBehind(inside)
    const closed = this.eventsByRun.get(run)!.find((event) => event.type === "fanout.closed")
    return leftBehindEvent !== undefined && (closed === undefined || this.place(closed) > this.place(leftBehindEvent))
  }

  /** The `attempt.leftBehind` event of this attempt, if there is one. */
  leftBehind(inside: CallerAttempt | undefined): Event | undefined {
    if (inside === undefined) return undefined
    const { attempt, call, run } = inside
    return this.eventsByRun
      .get(this.idOf(run))
      ?.find((event) => event.type === "attempt.leftBehind" && event.call === call && event.attempt === attempt)
  }

  /** Call this after all runs have been added. */
  addSessions(options: { readonly tolerance: number; readonly incomplete: boolean }): void {
    const eventsBySession = new Map<string, Array<Event>>()
    const ensureEventList = (id: string): Array<Event> => {
      let events = eventsBySession.get(id)
      if (events === undefined) eventsBySession.set(id, (events = []))
      return events
    }
    for (const event of this.events) if (isSessionEvent(event)) ensureEventList(event.session).push(event)
    // a fan-out without a session forms a session of its own
    for (const [run, { inside, session }] of this.openingByRun)
      if (inside === undefined && session !== run) ensureEventList(session)
    for (const [id, events] of eventsBySession) {
      const cohorts = [...this.runs.values()].filter(
        ({ index: { opened } }) => opened?.session === id && opened.inside === undefined
      )
      cohorts.sort((a, b) => this.place(a.index.opened!) - this.place(b.index.opened!))
      const runs = [...this.runs.values()].filter(({ id }) => cohorts.some((cohort) => this.isWithin(id, cohort.id)))
      const opened = events.find((event) => event.type === "session.opened")
      // a handler or a job that runs again opens its session again
      const lastEvent = events.findLast(({ type }) => type === "session.opened" || type === "session.closed")
      const closed = lastEvent?.type === "session.closed" ? lastEvent : undefined
      this.sessions.set(id, { id, events, opened, closed, cohorts, runs, ...options, whole: this })
    }
  }
}

/** The `~N` at the end of a run id, or an empty text. Skips the `[N]` that `withDistinctIds` adds to a reused id. */
const childRunSuffixOf = (id: string): string => /~\d+(?=(\[\d+\])?$)/.exec(id)?.[0] ?? ""

const isSessionEvent = ({ type }: Event): boolean => type.startsWith("session.")
