/**
 * The state of one fan-out, and its transitions: nodes are activated and decided, and calls are queued and ended.
 *
 * A `State` belongs to one run, and only the decision core changes it. Flat arrays hold the nodes, so a copy is a memory copy.
 *
 * - **Decided once.** Only `decide` fixes a decision, and only for an undecided node.
 * - **Children first.** Nodes decide from the bottom up, so a rule sees everything that has happened below it.
 * - **Counts stay current.** Each change below a scope updates its counts, so a step need not search the plan.
 */
import type { Commands, Decision, Phase, Program } from "./types.ts"

export const inactive = 0
export const active = 1
export const succeeded = 2
export const failed = 3
export const some = 4
export const none = 5
export const stopped = 6
export const skipped = 7

const byChildren = 0
const byDeadline = 1
export const byGrace = 2
const byStop = 3

/** The phases of a call, independent of its verdict. The initial phase, 0, is inactive. */
export const phaseQueued = 1
export const phaseRunning = 2
export const phaseStopping = 3
export const phaseBackoff = 4
export const phaseEnded = 5
const phaseSkipped = 6
/** The call has asked a person, and gave its permit back. */
export const phaseWaiting = 7
/** The call was answered, and waits for a permit to continue. */
export const phaseReturning = 8
/** The call was stopped while it had no permit, and has not ended. */
export const phaseLeaving = 9

/** The effects of a call: none that remain, some that can be undone, or some that cannot. */
export const clean = 0
export const undoable = 1
export const stuck = 2
/** This value plus the index of a scope means that the scope is undoing the call. */
export const beingUndone = 3

/** Small states share a buffer, because allocating one takes longer than running a call. */
let spare = { buffer: new ArrayBuffer(0), used: 0 }

const allocate = (length: number): Int32Array => {
  if (length > 512) return new Int32Array(length)
  if (spare.used + 4 * length > spare.buffer.byteLength) spare = { buffer: new ArrayBuffer(8_192), used: 0 }
  spare.used += 4 * length
  return new Int32Array(spare.buffer, spare.used - 4 * length, length)
}

/** Holds all per-node arrays in one buffer, so that they can be copied at once. */
class Memory {
  readonly memory: Int32Array
  private readonly nodes: number
  private used = 0

  constructor(nodes: number) {
    this.nodes = nodes
    this.memory = allocate(22 * nodes)
  }

  protected perNode(): Int32Array {
    return this.memory.subarray(this.used, (this.used += this.nodes))
  }
}

export class State extends Memory {
  static readonly decisions: ReadonlyArray<Decision | undefined> = [
    undefined,
    undefined,
    "succeeded",
    "failed",
    "some",
    "none",
    "stopped",
    "skipped"
  ]
  static readonly phases: ReadonlyArray<Phase> = [
    "inactive",
    "queued",
    "running",
    "stopping",
    "backoff",
    "ended",
    "skipped",
    "waiting",
    "returning",
    "leaving"
  ]
  static readonly causes = ["children", "deadline", "grace", "stop"] as const

  readonly program: Program
  /** Per node: inactive, active, or its decision. */
  readonly status = this.perNode()
  /** Per node: the cause of its decision. */
  readonly by = this.perNode()
  /** Per node: 1 if the decision of its parent counted it. */
  readonly counted = this.perNode()
  /** Per node: the instant of its verdict or decision. */
  readonly decidedAt = this.perNode()
  /** Per call. */
  readonly phase = this.perNode()
  /** Per node: essential children (of `all`) or children that have succeeded. */
  readonly good = this.perNode()
  /** Per node: essential children (of `all`) or children that can no longer succeed. */
  readonly bad = this.perNode()
  /**
   * `all`: advisory children that are decided. `firstSuccess`: failed children whose successor has been started.
   * `deadline`: it is paused.
   */
  readonly other = this.perNode()
  /** `all`: 1 once the grace periods of its advisories have started. */
  readonly graces = this.perNode()
  /** `firstSuccess` with `stagger`: how many children were activated after the first. `quorum` with `agree`: its first group, or 0. */
  readonly successors = this.perNode()
  /** Per call: its effects. */
  readonly effect = this.perNode()
  /** Scope: attempts below it that have not ended. */
  readonly liveBelow = this.perNode()
  /** Scope: calls below it with effects that can be undone. */
  readonly undoableBelow = this.perNode()
  /** Scope: undos that run at or below it. */
  readonly undoingBelow = this.perNode()
  /** Scope: calls below it with effects that cannot be undone. */
  readonly stuckBelow = this.perNode()
  /** Child of a `quorum` with `agree`: the first child it agrees with, or -1. */
  readonly agreesWith = this.perNode().fill(-1)
  /** A group of children that agree is named after its first child. Per group: its size, and the next group in plan order or 0. */
  readonly groupSize = this.perNode()
  readonly nextGroup = this.perNode()
  /** Per `quorum` with `agree`: the children that have succeeded in this instant, and are in no group yet. */
  readonly ungrouped = new Map<number, Array<number>>()
  /** Calls that wait for a permit, first come first served: a ring of node indexes. */
  readonly queue = this.perNode()
  queueHead = 0
  queueSize = 0
  /** Per call: 1 while it is held back outside the queue. */
  readonly held = this.perNode()
  /** Nodes whose children changed: a max-heap of node indexes, so that children decide before their parents. */
  readonly dirty = this.perNode()
  readonly isDirty = this.perNode()
  dirtySize = 0
  /** Scopes that have changed in this instant. Only these can start an undo. */
  readonly changed: Array<number> = []
  /** Attempts that hold a permit. */
  live = 0
  instant = 0
  /** Subtree whose deadline is being applied, or -1. */
  deadline = -1
  /** Undos that run. */
  undoing = 0
  /** Calls with effects that can be undone and are not being undone. */
  undoable = 0
  /** Whether any call has had an effect that cannot be undone. */
  hasStuck = false
  /** Attempts that have not ended and hold no permit, because they have asked a person. */
  asking = 0
  /** Whether the owner is gone: nobody will get the result. */
  isAbandoned = false

  /**
   * Per node: the nearest ancestor-or-self that is a **scope**, or -1: a subtree whose effects are undone together when
   * it is discarded. An `atomic` is one, and so is each child of a `firstSuccess`, and of a `quorum` whose surplus is
   * undone. Fixed.
   */
  readonly scope: Int32Array
  /** All scopes, outer ones first. Fixed. */
  readonly scopes: ReadonlyArray<number>
  readonly hasDeadline: boolean = false
  /** `all`: how many children are essential. Fixed. */
  readonly essential: Int32Array

  constructor(program: Program) {
    const n = program.nodes.length
    super(n)
    this.program = program
    this.scope = new Int32Array(n)
    this.essential = new Int32Array(n)
    const scopes: Array<number> = []
    for (let i = 0; i < n; i++) {
      const { parent, policy } = program.nodes[i]!
      const above = parent === -1 ? undefined : program.nodes[parent]!
      const isScope = policy === "atomic" || above?.policy === "firstSuccess" || above?.undoSurplus === true
      this.scope[i] = isScope ? i : parent === -1 ? -1 : this.scope[parent]!
      if (isScope) scopes.push(i)
      if (policy === "deadline") this.hasDeadline = true
      if (parent !== -1 && policy !== "advisory") this.essential[parent] = this.essential[parent]! + 1
    }
    this.scopes = scopes
  }
}

/**
 * The index after the last descendant of a node.
 *
 * @since 0.1.0
 */
export const endOf = (state: State, node: number): number => node + state.program.nodes[node]!.size

export const isDecided = (state: State, node: number): boolean => state.status[node]! >= succeeded

/**
 * Whether the plan has decided, every attempt has ended or was left behind, and every undo is over.
 *
 * @since 0.1.0
 */
export const isClosed = (state: State): boolean =>
  state.live === 0 && state.asking === 0 && state.undoing === 0 && isDecided(state, 0)

export const enqueue = (state: State, call: number): void => {
  state.queue[(state.queueHead + state.queueSize) % state.queue.length] = call
  state.queueSize++
}

export const dequeue = (state: State): number => {
  const call = state.queue[state.queueHead]!
  state.queueHead = (state.queueHead + 1) % state.queue.length
  state.queueSize--
  return call
}

/** Removes a call that ended before it got a permit. Otherwise its next attempt would be queued twice. */
export const leaveQueue = (state: State, call: number): void => {
  const { queue, queueHead, queueSize } = state
  let kept = 0
  for (let k = 0; k < queueSize; k++) {
    const one = queue[(queueHead + k) % queue.length]!
    if (one !== call) queue[(queueHead + kept++) % queue.length] = one
  }
  state.queueSize = kept
}

export const markDirty = (state: State, node: number): void => {
  if (state.isDirty[node] === 1) return
  state.isDirty[node] = 1
  const heap = state.dirty
  let i = state.dirtySize++
  while (i > 0) {
    const up = (i - 1) >> 1
    if (heap[up]! >= node) break
    heap[i] = heap[up]!
    i = up
  }
  heap[i] = node
}

/** The dirty node with the highest index, which is never an ancestor of another dirty one ("Children first"). */
export const takeDirty = (state: State): number => {
  const heap = state.dirty
  const top = heap[0]!
  const last = heap[--state.dirtySize]!
  const size = state.dirtySize
  let i = 0
  for (;;) {
    let child = 2 * i + 1
    if (child >= size) break
    if (child + 1 < size && heap[child + 1]! > heap[child]!) child++
    if (heap[child]! <= last) break
    heap[i] = heap[child]!
    i = child
  }
  heap[i] = last
  state.isDirty[top] = 0
  return top
}

/** Remembers a scope that may have to be undone now. Ignores all other nodes. */
const markChanged = (state: State, node: number): void => {
  if (state.undoableBelow[node]! > 0) state.changed.push(node)
}

/**
 * Updates a count in every scope that contains a node, innermost first ("Counts stay current"). When an attempt or an
 * undo ends, a `firstSuccess` above must decide again. A drop in `undoableBelow` only means that an undo has started.
 */
const countBelow = (state: State, counts: Int32Array, node: number, by: number): void => {
  const isNews = by < 0 && counts !== state.undoableBelow
  for (let scope = state.scope[node]!; scope !== -1;) {
    const { parent } = state.program.nodes[scope]!
    counts[scope] = counts[scope]! + by
    markChanged(state, scope)
    if (isNews && parent !== -1 && state.program.nodes[parent]!.policy === "firstSuccess") markDirty(state, parent)
    scope = parent === -1 ? -1 : state.scope[parent]!
  }
}

/** Counts an attempt that has started (1) or is over (-1). `asking` says that it had given its permit back. */
export const countLive = (state: State, call: number, by: 1 | -1, asking: boolean): void => {
  if (asking) state.asking += by
  else state.live += by
  countBelow(state, state.liveBelow, call, by)
}

/** Counts an attempt that gives its permit back while it waits for a person (1), or has a permit again (-1). */
export const countAsking = (state: State, by: 1 | -1): void => {
  state.asking += by
  state.live -= by
}

/** Records the effects of a call, as they are known now. */
export const setEffect = (state: State, call: number, effect: number): void => {
  const was = state.effect[call]!
  if (was === effect) return
  state.effect[call] = effect
  if (was === undoable) {
    state.undoable--
    countBelow(state, state.undoableBelow, call, -1)
  }
  if (effect === undoable) {
    state.undoable++
    countBelow(state, state.undoableBelow, call, 1)
  }
  // after a crash, a child run may find that an effect in doubt never happened
  if (was === stuck) countBelow(state, state.stuckBelow, call, -1)
  if (effect !== stuck) return
  state.hasStuck = true
  countBelow(state, state.stuckBelow, call, 1)
}

/** Counts an undo of this scope that has started (1) or is over (-1). */
export const countUndoing = (state: State, scope: number, by: 1 | -1): void => {
  state.undoing += by
  countBelow(state, state.undoingBelow, scope, by)
}

// ---- the start of nodes

/**
 * Activates a subtree in plan order, without recursion. A `firstSuccess` with `stagger` activates only its first child.
 */
export const activate = (state: State, commands: Commands, root: number): void => {
  const { nodes } = state.program
  const end = endOf(state, root)
  for (let i = root; i < end;) {
    const node = nodes[i]!
    if (i !== root) {
      const parent = nodes[node.parent]!
      if (parent.policy === "firstSuccess" && parent.stagger !== "none" && parent.children[0] !== i) {
        i += node.size
        continue
      }
    }
    state.status[i] = active
    switch (node.policy) {
      case "call":
        state.phase[i] = phaseQueued
        enqueue(state, i)
        commands.queued(i)
        break
      case "all":
        if (node.children.length === 0) markDirty(state, i)
        break
      case "firstSuccess":
        if (node.stagger === "timed" && node.children.length > 1) commands.arm("stagger", i)
        break
      case "deadline":
        commands.activated(i)
        break
    }
    i++
  }
}

/** Activates the next child of a `firstSuccess` with `stagger`, if there is one, and restarts the timer. */
export const activateNext = (state: State, commands: Commands, race: number): void => {
  const { children, stagger } = state.program.nodes[race]!
  const next = state.successors[race]! + 1
  if (next === children.length) return
  state.successors[race] = next
  activate(state, commands, children[next]!)
  if (stagger === "timed" && next + 1 < children.length) commands.arm("stagger", race)
}

// ---- the end of nodes

/** Fixes a decision ("Decided once"). That may discard the node, or its children. */
const decide = (state: State, node: number, status: number, by: number): void => {
  state.status[node] = status
  state.by[node] = by
  state.decidedAt[node] = state.instant
  if (state.undoable === 0) return
  markChanged(state, node)
  for (const child of state.program.nodes[node]!.children) markChanged(state, child)
}

/** Decides a node from above, because `cause` no longer needs it. */
const cutOff = (state: State, commands: Commands, node: number, status: number, by: number, cause: number): void => {
  decide(state, node, status, by)
  if (state.program.nodes[node]!.policy === "call") endCall(state, commands, node, cause)
  else commands.decided(node)
}

/** Decides a node, tells its parent, and ends everything undecided below. */
export const settle = (state: State, commands: Commands, node: number, status: number, by: number): void => {
  decide(state, node, status, by)
  commands.decided(node)
  closeBelow(state, commands, node, node)
  tellParent(state, node)
}

/** Fixes the verdict of a call, and tells its parent. */
export const giveVerdict = (state: State, call: number, status: number, by = byChildren): void => {
  decide(state, call, status, by)
  tellParent(state, call)
}

const tellParent = (state: State, node: number): void => {
  const { nodes } = state.program
  const parent = nodes[node]!.parent
  if (parent === -1 || state.status[parent] !== active) return
  if (nodes[node]!.policy === "advisory") {
    state.other[parent] = state.other[parent]! + 1
  } else if (state.status[node] === succeeded) {
    state.good[parent] = state.good[parent]! + 1
    if (nodes[parent]!.agree) addUngrouped(state, parent, node)
  } else {
    state.bad[parent] = state.bad[parent]! + 1
  }
  markDirty(state, parent)
}

const addUngrouped = ({ ungrouped }: State, quorum: number, child: number): void => {
  if (!ungrouped.has(quorum)) ungrouped.set(quorum, [])
  ungrouped.get(quorum)!.push(child)
}

/** Ends everything undecided below `node`: skips inactive nodes, and stops the others. */
const closeBelow = (state: State, commands: Commands, node: number, cause: number): void => {
  const end = endOf(state, node)
  for (let i = node + 1; i < end;) {
    if (isDecided(state, i)) {
      i = endOf(state, i)
      continue
    }
    cutOff(state, commands, i, state.status[i] === inactive ? skipped : stopped, byStop, cause)
    i++
  }
}

/** Ends a call: asks a running attempt to stop, and drops a call that waits. */
export const endCall = (state: State, commands: Commands, call: number, cause: number): void => {
  switch (state.phase[call]) {
    case phaseRunning:
      state.phase[call] = phaseStopping
      commands.stop(call, cause)
      return
    case phaseWaiting:
    case phaseReturning:
      state.phase[call] = phaseLeaving
      commands.stop(call, cause)
      return
    case phaseBackoff:
      state.phase[call] = phaseEnded
      commands.drop(call, cause)
      return
    case phaseStopping:
    case phaseLeaving:
    case phaseEnded:
      return
    default:
      state.phase[call] = phaseSkipped
      commands.drop(call, cause)
  }
}

/**
 * Applies a deadline that has elapsed: undecided calls below it fail, and inactive nodes are skipped. Their parents
 * then decide by their own rules.
 */
export const applyDeadline = (state: State, commands: Commands, deadline: number): void => {
  const { nodes } = state.program
  const end = endOf(state, deadline)
  for (let i = deadline + 1; i < end;) {
    if (isDecided(state, i)) {
      i = endOf(state, i)
      continue
    }
    if (state.status[i] === inactive) {
      for (let k = i; k < endOf(state, i); k++) cutOff(state, commands, k, skipped, byDeadline, deadline)
      tellParent(state, i)
      i = endOf(state, i)
      continue
    }
    if (nodes[i]!.policy === "call") {
      endCall(state, commands, i, deadline)
      giveVerdict(state, i, failed, byDeadline)
    }
    i++
  }
}

/** The `cause` of a stop that the owner has asked of one call. */
export const ownerStopsCall = -2

/** Ends one active call as a deadline would. */
export const stopOne = (state: State, commands: Commands, call: number): void => {
  if (state.status[call] !== active) return
  endCall(state, commands, call, ownerStopsCall)
  giveVerdict(state, call, failed, byStop)
}

/** Whether {@link stopOne} has decided this call. */
export const isStoppedAlone = (state: State, call: number): boolean =>
  state.status[call] === failed && state.by[call] === byStop

/** Applies a stop from the owner to every undecided node. A root that has decided stays decided. */
export const stopAll = (state: State, commands: Commands, isAbandoned: boolean): void => {
  state.isAbandoned ||= isAbandoned
  if (isAbandoned) for (const scope of state.scopes) markChanged(state, scope)
  if (isDecided(state, 0)) return
  cutOff(state, commands, 0, stopped, byStop, -1)
  closeBelow(state, commands, 0, -1)
}

/**
 * The cause of a decision: the deadline that is being applied, if it kept the node from succeeding, otherwise the
 * children.
 */
export const causeOf = (state: State, node: number, status: number): number =>
  status !== succeeded &&
  status !== some &&
  state.deadline !== -1 &&
  node >= state.deadline &&
  node < endOf(state, state.deadline)
    ? byDeadline
    : byChildren
