/**
 * `ResourceQueues` owns the order of a run's calls on each resource. A call joins the queue of its resource when it is
 * activated, and starts when it has reached the front. Only `Run` changes the queues, so a replay has the same ones.
 * Calls are given by their index in the plan.
 *
 * - **Readers share, a writer excludes.** The front of a queue is one writer, or adjacent readers.
 * - **A place lasts until the call is over.** A call stays in its queue through its approval and its retries. A handler
 *   that waits for a person or a child run leaves the queue, and gives up its permits
 *   (see "Waiting costs no permit").
 * - **No deadlock.** A call stands in one queue, holds no permit there, and waits only for calls that are active.
 * - **A break is remembered.** An entry knows the first call that was aborted while the entry waited behind it.
 * - **Stored with the run.** The log has no `resource` functions, so the run's first record lists its queues, as
 *   `lines`.
 *
 * A call is **activated** when its policy first needs it, and **aborted** if it ends without a result of its own, as
 * after a denial or a stop.
 */
import type { CallSpec, CompiledPlan, Opening } from "../plan/node.ts"

/** Begins the name of the queue in which the writes of a turn wait for their MCP server. */
const serverQueuePrefix = "toolscope:server:"

interface QueueEntry {
  readonly call: number
  readonly isWrite: boolean
  readonly queue: ResourceQueue
  /** Orders the entries: how many calls had joined a queue of this run before this one. */
  sequence: number
  state: "inactive" | "behind" | "front" | "gone"
  awaitsApproval: boolean
  /** The first call that was aborted ahead of this one. */
  abortedCallAhead?: number
}

class ResourceQueue {
  belongsToServer = false
  readonly front = new Set<QueueEntry>()
  /** Whether the front is a writer. */
  isExclusive = false
  /** How many calls at the front wait for an approval. */
  awaitingApprovalCount = 0
  /** Whether every call at the front waits for an approval, as of the last `advance`. */
  isStalled = false
  /** The entries behind the front, from the index `head` on. An entry that is gone is dropped when it is next. */
  behind: Array<QueueEntry> = []
  head = 0

  get waiting(): Array<QueueEntry> {
    return this.behind.slice(this.head).filter(({ state }) => state === "behind")
  }

  /** Moves the next calls to the front while they can share it, and adds them to `promotedCalls`. */
  advance(promotedCalls: Array<number>): void {
    for (; this.head < this.behind.length; this.head++) {
      const entry = this.behind[this.head]!
      if (entry.state !== "behind") continue
      if (this.front.size > 0 && (this.isExclusive || entry.isWrite)) return
      entry.state = "front"
      this.front.add(entry)
      this.isExclusive = entry.isWrite
      if (entry.awaitsApproval) this.awaitingApprovalCount++
      promotedCalls.push(entry.call)
    }
  }

  remove(entry: QueueEntry): void {
    if (this.front.delete(entry) && entry.awaitsApproval) this.awaitingApprovalCount--
    entry.state = "gone"
  }
}

export class ResourceQueues {
  private readonly byResource = new Map<string, ResourceQueue>()
  private readonly entriesByCall = new Map<number, QueueEntry>()
  private readonly changedQueues = new Set<ResourceQueue>()
  private readonly hasDeadline: boolean
  private joinedCount = 0

  constructor(queues: NonNullable<Opening["lines"]>, hasDeadline: boolean) {
    this.hasDeadline = hasDeadline
    for (const { readers, resource, writers } of queues) {
      const entry = { queue: this.queueOf(resource), sequence: 0, state: "inactive", awaitsApproval: false } as const
      for (const call of readers) this.entriesByCall.set(call, { ...entry, call, isWrite: false })
      for (const call of writers) this.entriesByCall.set(call, { ...entry, call, isWrite: true })
    }
  }

  private queueOf(resource: string): ResourceQueue {
    let queue = this.byResource.get(resource)
    if (queue === undefined) this.byResource.set(resource, (queue = new ResourceQueue()))
    queue.belongsToServer = resource.startsWith(serverQueuePrefix)
    return queue
  }

  /** Adds a call to the end of its queue, unless it has joined before. */
  join(call: number): void {
    const entry = this.entriesByCall.get(call)
    if (entry?.state !== "inactive") return
    entry.state = "behind"
    entry.sequence = this.joinedCount++
    entry.queue.behind.push(entry)
    this.changedQueues.add(entry.queue)
  }

  leave(call: number): void {
    const entry = this.entriesByCall.get(call)
    if (entry === undefined) return
    entry.queue.remove(entry)
    this.changedQueues.add(entry.queue)
  }

  /** Marks the calls that wait behind this aborted one ("A break is remembered"). Call this before it leaves. */
  markWaitersBehindAborted(call: number): void {
    const entry = this.entriesByCall.get(call)
    if (entry?.state !== "front" && entry?.state !== "behind") return
    for (const other of entry.queue.waiting)
      if (entry.state === "front" || other.sequence > entry.sequence) other.abortedCallAhead ??= call
  }

  findAbortedCallAhead(call: number): number | undefined {
    return this.entriesByCall.get(call)?.abortedCallAhead
  }

  /** The first call at the front of the queue in which this one waits. */
  findFront(call: number): number | undefined {
    const entry = this.entriesByCall.get(call)
    return entry?.state === "behind" ? [...entry.queue.front][0]?.call : undefined
  }

  /** Moves a call that has not started to another resource. There it goes before the later calls that still wait. */
  move(call: number, resource: string | undefined, isWrite: boolean): void {
    const oldEntry = this.entriesByCall.get(call)
    const queue = resource === undefined ? undefined : this.queueOf(resource)
    // A write that queues for its MCP server stays in that queue, unless it moves to a resource.
    const staysWithServer = queue === undefined && oldEntry?.queue.belongsToServer === true
    if (oldEntry?.queue === queue || staysWithServer) return
    this.leave(call)
    if (queue === undefined) return
    const sequence = oldEntry?.sequence ?? this.joinedCount++
    const entry: QueueEntry = { call, isWrite, queue, sequence, state: "behind", awaitsApproval: false }
    // A later call at the front has not started if it awaits its approval, so it goes back behind the moved call.
    const overtaken = [...queue.front].filter((other) => other.awaitsApproval && other.sequence > sequence)
    for (const other of overtaken) queue.remove(other)
    queue.behind = [entry, ...overtaken, ...queue.waiting].sort((a, b) => a.sequence - b.sequence)
    queue.head = 0
    for (const other of overtaken) other.state = "behind"
    this.entriesByCall.set(call, entry)
    this.changedQueues.add(queue)
  }

  setAwaitsApproval(call: number, awaits: boolean): void {
    const entry = this.entriesByCall.get(call)
    if (entry === undefined || entry.awaitsApproval === awaits) return
    entry.awaitsApproval = awaits
    if (entry.state === "front") entry.queue.awaitingApprovalCount += awaits ? 1 : -1
    this.changedQueues.add(entry.queue)
  }

  isBehind(call: number): boolean {
    return this.entriesByCall.get(call)?.state === "behind"
  }

  isAtFront(call: number): boolean {
    return this.entriesByCall.get(call)?.state === "front"
  }

  /** Whether every call that holds this one back waits for an approval. */
  isStalled(call: number): boolean {
    return this.entriesByCall.get(call)?.queue.isStalled === true
  }

  /** Advances the queues. Returns the calls that have reached the front, and those whose deadlines may pause or continue. */
  advance(): ReadonlyArray<number> {
    const callsToRecheck: Array<number> = []
    for (const queue of this.changedQueues) {
      queue.advance(callsToRecheck)
      const isStalled = queue.front.size > 0 && queue.awaitingApprovalCount === queue.front.size
      // A deadline pauses while its calls wait for people, which includes waiting behind calls that await approvals.
      if (this.hasDeadline && isStalled !== queue.isStalled)
        for (const { call } of queue.waiting) callsToRecheck.push(call)
      queue.isStalled = isStalled
    }
    this.changedQueues.clear()
    return callsToRecheck
  }
}

/**
 * The queues of a plan. A resource with a limit of its own has none. Neither has one whose calls cannot conflict,
 * unless `mayChangeResource` says that an approval may still change the resource of a call.
 *
 * An MCP server may lose parallel edits, so a model's writes to one server share a queue, even though they name no
 * resource. `findMcpServer` returns that server for such a write.
 */
export const resourceQueuesOf = (
  compiled: CompiledPlan,
  hasLimit: (resource: string) => boolean,
  mayChangeResource: boolean,
  findMcpServer?: (spec: CallSpec) => string | undefined
): Opening["lines"] => {
  const queues = new Map<string, { resource: string; readers: Array<number>; writers: Array<number> }>()
  for (const spec of compiled.calls()) {
    const { contract, index, terms } = spec
    const server = findMcpServer?.(spec)
    const resource = server === undefined ? terms.resource : serverQueuePrefix + server
    if (resource === undefined || hasLimit(resource)) continue
    let queue = queues.get(resource)
    if (queue === undefined) queues.set(resource, (queue = { resource, readers: [], writers: [] }))
    queue[contract.effect === "none" ? "readers" : "writers"].push(index)
  }
  const neededQueues = [...queues.values()].filter(({ readers, writers }) => {
    const mayConflict = writers.length > 1 || (writers.length === 1 && readers.length > 0)
    return mayChangeResource || mayConflict
  })
  return neededQueues.length === 0 ? undefined : neededQueues
}
