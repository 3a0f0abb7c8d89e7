/**
 * Sorts the events of a journal into sessions and fan-outs. A fan-out that a handler runs is put below the call of that
 * handler.
 */
import type { Report, RunEvent } from "@toolscope/core/Format"
import { type Item, read } from "../Outline.ts"
import { LaneBuilder } from "./lane.ts"
import type { Event, Fanout, Group, Lane, Trace } from "./types.ts"

type Inside = NonNullable<Extract<RunEvent, { readonly type: "fanout.opened" }>["inside"]>
type Decided = Extract<RunEvent, { readonly type: "policy.decided" }>

interface Run {
  readonly id: string
  readonly session: string
  readonly epoch: number
  readonly inside: Inside | undefined
  readonly items: ReadonlyArray<Item>
  readonly lanes: ReadonlyMap<string, LaneBuilder>
  readonly decisions: Map<string, Decided>
  readonly children: Array<Run>
  readonly startedAt: number
  lastAt: number
  stoppedAt: number | undefined
  closedAt: number | undefined
  report: Report | undefined
}

export class Sessions {
  /** The run that has an id now: a journal may hold several runs of the same id, one after the other. */
  private readonly current = new Map<string, Run>()
  private readonly runs: Array<Run> = []
  /** The call whose handler opened a session. */
  private readonly callers = new Map<string, Inside>()
  /** The call that made each write, by its key. */
  private readonly makers = new Map<string, LaneBuilder>()
  private readonly dropped = new Map<string, number>()
  /** The last time of each session, and by how much its clock has been set back since it began. */
  private readonly clocks = new Map<string, { readonly last: number; readonly behind: number }>()

  add(event: Event): void {
    if (event.type === "journal.dropped")
      this.dropped.set(event.session, (this.dropped.get(event.session) ?? 0) + event.count)
    else this.note({ ...event, time: this.timeOf(event) })
  }

  /** A clock may be set back, and a session may move to a machine with another clock. Here, time only goes forward. */
  private timeOf({ session, time }: RunEvent): number {
    const { behind, last } = this.clocks.get(session) ?? { last: time, behind: 0 }
    const now = Math.max(last, time + behind)
    this.clocks.set(session, { last: now, behind: now - time })
    return now
  }

  private note(event: RunEvent): void {
    if (event.type === "session.opened" && event.inside !== undefined) this.callers.set(event.session, event.inside)
    if (event.type === "fanout.opened") return this.open(event)
    const run = this.current.get(event.run)
    if (run === undefined) return
    switch (event.type) {
      case "fanout.resumed":
        this.pause(run, event.time)
        run.closedAt = run.report = undefined
        break
      case "fanout.closed":
        run.closedAt = event.time
        run.report = event.report
        break
      case "policy.decided":
        run.decisions.set(event.node, event)
        break
      case "stop.requested":
        run.stoppedAt ??= event.time
        break
    }
    if ("call" in event) this.addToLane(run.lanes.get(event.call), event)
    run.lastAt = Math.max(run.lastAt, event.time)
  }

  /** A composite tool undoes the writes of its calls, so their lanes show that too. */
  private addToLane(lane: LaneBuilder | undefined, event: Extract<RunEvent, { readonly call: string }>): void {
    if (lane === undefined) return
    lane.add(event)
    if (!("key" in event)) return
    if (lane.item.call!.contract.composite !== true) {
      if (event.type === "effect.committed" || event.type === "effect.unknown") this.makers.set(event.key, lane)
    } else if (event.type.startsWith("effect.compensat")) {
      const maker = this.makers.get(event.key)
      if (!maker?.marks.some(({ key, kind }) => key === event.key && kind.startsWith("compensat"))) maker?.add(event)
    }
  }

  /** Marks the time since this fan-out's last event as a gap. Also marks its open child runs, which may never resume. */
  private pause(top: Run, now: number): void {
    const family = new Set([top])
    for (const run of family) {
      for (const child of run.children) if (child.closedAt === undefined) family.add(child)
      for (const lane of run.lanes.values()) lane.gap(run.lastAt, now)
      run.lastAt = now
    }
  }

  private open({ contracts, epoch, inside, plan, run: id, session, time }: Extract<Event, { type: "fanout.opened" }>) {
    const around = inside ?? this.callers.get(session)
    // only the calls of the same session have the path of their caller
    const items = read(plan, contracts, inside?.call)
    const run: Run = {
      id,
      session,
      epoch,
      inside: around,
      items,
      lanes: new Map(items.flatMap((item) => (item.call === undefined ? [] : [[item.path, new LaneBuilder(item)]]))),
      decisions: new Map(),
      children: [],
      startedAt: time,
      lastAt: time,
      stoppedAt: undefined,
      closedAt: undefined,
      report: undefined
    }
    if (around !== undefined) this.current.get(around.run)?.children.push(run)
    this.current.set(id, run)
    this.runs.push(run)
  }

  traces(): ReadonlyArray<Trace> {
    const nested: Nested = new Map()
    const roots: Array<Run> = []
    for (const run of this.runs) {
      const caller = run.inside === undefined ? undefined : this.current.get(run.inside.run)
      if (caller === undefined || caller === run) {
        roots.push(run)
        continue
      }
      const { call } = run.inside!
      const calls = nested.get(caller) ?? new Map<string, Array<Run>>()
      const siblings = calls.get(call) ?? []
      siblings.push(run)
      nested.set(caller, calls.set(call, siblings))
    }
    const sessions = Map.groupBy(roots, ({ session }) => session)
    return [...sessions].map(([session, runs]) => ({
      session,
      fanouts: runs.map((run) => fanoutOf(run, nested)),
      dropped: this.dropped.get(session) ?? 0
    }))
  }
}

/** The runs inside of handlers, by the run and the path of their callers. */
type Nested = Map<Run, Map<string, Array<Run>>>

interface Frame {
  readonly run: Run
  readonly depth: number
  readonly reports: ReportsOf
  /** The time at which the run's caller ended. `undefined` if the caller was left behind and may still be running. */
  readonly callerEndedAt: number | undefined
  at: number
}

const fanoutOf = (top: Run, nested: Nested): Fanout => {
  const rows: Array<Lane | Group> = []
  const all = familyOf(top, nested)
  const lastAt = all.reduce((last, run) => Math.max(last, run.lastAt), top.lastAt)
  // no recursion, because handlers may nest deep
  const stack: Array<Frame> = [{ run: top, depth: 0, at: 0, reports: reportsOf(top), callerEndedAt: undefined }]
  for (let frame = stack.at(-1); frame !== undefined; frame = stack.at(-1)) {
    const { depth, reports, run } = frame
    const item = run.items[frame.at++]
    if (item === undefined) {
      stack.pop()
      continue
    }
    if (item.call === undefined) {
      rows.push(groupOf(run, item, depth))
      continue
    }
    const lane = run.lanes.get(item.path)!.build(run.id, reports.get(item.path), lastAt, frame.callerEndedAt)
    const callerEndedAt = lane.leftBehind ? undefined : (lane.endedAt ?? frame.callerEndedAt)
    rows.push({ ...lane, depth: lane.depth + depth })
    for (const child of nested.get(run)?.get(item.path)?.toReversed() ?? [])
      stack.push({ run: child, depth: depth + item.depth + 1, at: 0, reports: reportsOf(child), callerEndedAt })
  }
  const [first] = rows
  const root = first?.kind === "policy" ? first : undefined
  const { closedAt, report } = top
  return {
    run: top.id,
    session: top.session,
    epoch: top.epoch,
    status: report?.status ?? "unfinished",
    reason: report?.reason,
    hasOpenQuestions: report?.questions.some(({ state }) => state === "open") === true,
    startedAt: rows.reduce(
      (at, row) => (row.kind === "call" ? Math.min(at, row.spans[0]?.from ?? at) : at),
      top.startedAt
    ),
    endedAt: closedAt ?? lastAt,
    lastAt,
    stoppedAt: top.stoppedAt,
    root,
    rows: root === undefined ? rows : rows.slice(1).map((row) => ({ ...row, depth: row.depth - 1 })),
    budget: report?.budget ?? {}
  }
}

type ReportsOf = ReadonlyMap<string, Report["calls"][number]>
const reportsOf = ({ report }: Run): ReportsOf => new Map(report?.calls.map((call) => [call.id, call]))

const familyOf = (top: Run, nested: Nested): ReadonlyArray<Run> => {
  const family = new Set([top])
  for (const run of family)
    for (const runs of nested.get(run)?.values() ?? []) for (const child of runs) family.add(child)
  return [...family]
}

const groupOf = (run: Run, { depth, nodes, path, words }: Item, around: number): Group => {
  const decided = run.decisions.get(nodes[0]?.node ?? "")
  return {
    kind: "policy",
    run: run.id,
    path,
    depth: depth + around,
    words,
    decision: decided?.decision as Group["decision"],
    decidedBy: decided?.decidedBy ?? [],
    decidedAt: decided?.time,
    isNested: around > 0 && depth === 0
  }
}
