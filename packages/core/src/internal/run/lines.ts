/**
 * `Lines` owns the order of a run's calls on each resource. A call takes a place in the line of its resource when it is
 * activated, and starts when it has reached the front. Only `Run` changes the lines, so a replay has the same ones.
 *
 * - **Readers share, a writer excludes.** The front of a line is one writer, or adjacent readers.
 * - **A place lasts until the call is over.** That includes its approval and its retries. A handler that waits for a
 *   person or a child run gives its place up, as it does its permits (see "Waiting costs no permit").
 * - **No deadlock.** A call stands in one line, holds no permit there, and waits only for calls that are active.
 * - **A break is remembered.** A place knows the first call that broke off while it waited behind that one.
 * - **Stored with the run.** The log has no `resource` functions, so the opening of a run lists its lines.
 */
import type { CallSpec, Compiled, Opening } from "../plan/node.ts"

/** Begins the name of the line in which the writes of a turn wait for their MCP server. */
const ofServer = "toolscope:server:"

interface Place {
  readonly call: number
  readonly writes: boolean
  readonly line: Line
  /** Counts the activations of the run. */
  number: number
  state: "inactive" | "behind" | "front" | "gone"
  awaitsApproval: boolean
  brokenBy?: number
}

class Line {
  isOfServer = false
  readonly front = new Set<Place>()
  /** Whether the front is a writer. */
  isExclusive = false
  /** How many calls at the front wait for an approval. */
  asking = 0
  /** Whether only people can make the line move, as of the last instant. */
  isStalled = false
  /** The places behind the front, from `head` on. A place that is gone is dropped when it is next. */
  behind: Array<Place> = []
  head = 0

  get waiting(): Array<Place> {
    return this.behind.slice(this.head).filter(({ state }) => state === "behind")
  }

  /** Moves up the calls whose turn has come, and adds them to `moved`. */
  advance(moved: Array<number>): void {
    for (; this.head < this.behind.length; this.head++) {
      const place = this.behind[this.head]!
      if (place.state !== "behind") continue
      if (this.front.size > 0 && (this.isExclusive || place.writes)) return
      place.state = "front"
      this.front.add(place)
      this.isExclusive = place.writes
      if (place.awaitsApproval) this.asking++
      moved.push(place.call)
    }
  }

  remove(place: Place): void {
    if (this.front.delete(place) && place.awaitsApproval) this.asking--
    place.state = "gone"
  }
}

export class Lines {
  private readonly byResource = new Map<string, Line>()
  private readonly places = new Map<number, Place>()
  private readonly dirty = new Set<Line>()
  private readonly hasDeadline: boolean
  private activated = 0

  constructor(lines: NonNullable<Opening["lines"]>, hasDeadline: boolean) {
    this.hasDeadline = hasDeadline
    for (const { readers, resource, writers } of lines) {
      const place = { line: this.lineOf(resource), number: 0, state: "inactive", awaitsApproval: false } as const
      for (const call of readers) this.places.set(call, { ...place, call, writes: false })
      for (const call of writers) this.places.set(call, { ...place, call, writes: true })
    }
  }

  private lineOf(resource: string): Line {
    let line = this.byResource.get(resource)
    if (line === undefined) this.byResource.set(resource, (line = new Line()))
    line.isOfServer = resource.startsWith(ofServer)
    return line
  }

  /** Gives a call its place, unless it has had one. */
  join(call: number): void {
    const place = this.places.get(call)
    if (place?.state !== "inactive") return
    place.state = "behind"
    place.number = this.activated++
    place.line.behind.push(place)
    this.dirty.add(place.line)
  }

  leave(call: number): void {
    const place = this.places.get(call)
    if (place === undefined) return
    place.line.remove(place)
    this.dirty.add(place.line)
  }

  /** "A break is remembered". Call this before the call leaves. */
  breakAt(call: number): void {
    const place = this.places.get(call)
    if (place?.state !== "front" && place?.state !== "behind") return
    for (const other of place.line.waiting)
      if (place.state === "front" || other.number > place.number) other.brokenBy ??= call
  }

  findBreak(call: number): number | undefined {
    return this.places.get(call)?.brokenBy
  }

  /** The first call at the front of the line in which this one waits. */
  findFront(call: number): number | undefined {
    const place = this.places.get(call)
    return place?.state === "behind" ? [...place.line.front][0]?.call : undefined
  }

  /** Moves a call that has not started to another resource. There it goes before the later calls that still wait. */
  move(call: number, resource: string | undefined, writes: boolean): void {
    const before = this.places.get(call)
    const line = resource === undefined ? undefined : this.lineOf(resource)
    if (before?.line === line || (line === undefined && before?.line.isOfServer === true)) return
    this.leave(call)
    if (line === undefined) return
    const number = before?.number ?? this.activated++
    const place: Place = { call, writes, line, number, state: "behind", awaitsApproval: false }
    const passed = [...line.front].filter((other) => other.awaitsApproval && other.number > number)
    for (const other of passed) line.remove(other)
    line.behind = [place, ...passed, ...line.waiting].sort((a, b) => a.number - b.number)
    line.head = 0
    for (const other of passed) other.state = "behind"
    this.places.set(call, place)
    this.dirty.add(line)
  }

  setAwaitsApproval(call: number, awaits: boolean): void {
    const place = this.places.get(call)
    if (place === undefined || place.awaitsApproval === awaits) return
    place.awaitsApproval = awaits
    if (place.state === "front") place.line.asking += awaits ? 1 : -1
    this.dirty.add(place.line)
  }

  isBehind(call: number): boolean {
    return this.places.get(call)?.state === "behind"
  }

  isAtFront(call: number): boolean {
    return this.places.get(call)?.state === "front"
  }

  /** Whether every call that holds this one back waits for an approval. */
  isStalled(call: number): boolean {
    return this.places.get(call)?.line.isStalled === true
  }

  /** Moves the lines up. Returns the calls that have reached the front, and those whose deadlines may pause or continue. */
  advance(): ReadonlyArray<number> {
    const changed: Array<number> = []
    for (const line of this.dirty) {
      line.advance(changed)
      const isStalled = line.front.size > 0 && line.asking === line.front.size
      if (this.hasDeadline && isStalled !== line.isStalled) for (const { call } of line.waiting) changed.push(call)
      line.isStalled = isStalled
    }
    this.dirty.clear()
    return changed
  }
}

/**
 * The lines of a plan. A resource with a limit of its own has none. Neither has one whose calls cannot conflict, unless
 * `mayMove` says that an approval may still change the resource of a call.
 */
export const linesOf = (
  compiled: Compiled,
  hasLimit: (resource: string) => boolean,
  mayMove: boolean,
  orderingServer?: (spec: CallSpec) => string | undefined
): Opening["lines"] => {
  if (orderingServer === undefined && compiled.typical.every(({ terms }) => terms.resource === undefined))
    return undefined
  const lines = new Map<string, { resource: string; readers: Array<number>; writers: Array<number> }>()
  for (const spec of compiled.calls()) {
    const { contract, index, terms } = spec
    const server = orderingServer?.(spec)
    const resource = server === undefined ? terms.resource : ofServer + server
    if (resource === undefined || hasLimit(resource)) continue
    let line = lines.get(resource)
    if (line === undefined) lines.set(resource, (line = { resource, readers: [], writers: [] }))
    line[contract.effect === "none" ? "readers" : "writers"].push(index)
  }
  const needed = [...lines.values()].filter(
    ({ readers, writers }) => mayMove || writers.length > (readers.length > 0 ? 0 : 1)
  )
  return needed.length === 0 ? undefined : needed
}
