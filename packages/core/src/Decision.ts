/**
 * The **decision core** decides, from the events of one instant, what the policies of a plan decide, and which calls
 * must stop or start.
 *
 * The core is pure: it knows policies and permits, but no fibers, clock, contracts or values. The engine passes in the
 * facts that the core needs.
 *
 * A **node** is `inactive` (never activated), then `active`, then decided, once: `succeeded`, `failed`, `some`, `none`,
 * `stopped` or `skipped`. The decision of a call is its *verdict*. Beside its verdict, a **call** has a phase:
 *
 * ```text
 *   inactive ── activated ──▶ queued ── permit ──▶ running ── answer ─────────────▶ ended
 *         │                     ▲ │                  │  ▲                            ▲
 *         │                     │ │ stop             │  └─ (retry) ─▶ backoff ─┐     │
 *         │                     │ ▼                  │ stop, timeout   │ due   │stop │
 *         └───── stop ───────▶ skipped               ▼                 ▼       ▼     │
 *                                                stopping ────────── queued  ended   │
 *                                                    └── end, or left behind ────────┘
 *   backoff ── no further attempt after all ──▶ ended
 *
 *   running ── asks ──▶ waiting ── answered ──▶ returning ── permit ──▶ running
 *                          └─────── stop ───────────┴──▶ leaving ── end ──▶ ended
 * ```
 *
 * A call that is waiting, returning or leaving holds no permit.
 *
 * A **scope** is a subtree whose effects are undone together when it is *discarded*: an `atomic` that failed or was
 * stopped, a child of a `firstSuccess` that did not win, or a child that a `quorum` with `surplus: "undo"` did not
 * count. Its undo starts when all its calls have ended.
 *
 * {@link step} applies all events of one instant in a fixed order: first the ends, after which the nodes decide from
 * the bottom up; then the timers, inner ones first; then a stop from the owner.
 *
 * The core never starts a call after its stop, never decides a node twice, never depends on the order in which the
 * events are listed, and allocates nothing per event.
 *
 * @since 0.1.0
 */
import { activate, stopAll } from "./internal/decision/nodes.ts"
import {
  admit,
  beginUndos,
  decideDirty,
  isEnd,
  isStop,
  pauseDeadlines,
  record,
  sortEvents
} from "./internal/decision/events.ts"
import { active, beingUndone, State } from "./internal/decision/state.ts"
import type { Commands, Decision, Event, Phase, Program } from "./internal/decision/types.ts"

export {
  canStartMore,
  isDiscarded,
  isIdle,
  isProvisional,
  sortEvents,
  startsPerInstant
} from "./internal/decision/events.ts"
export { isClosed } from "./internal/decision/state.ts"
export type {
  Acted,
  Commands,
  Decision,
  Event,
  Phase,
  Policy,
  Program,
  ProgramNode
} from "./internal/decision/types.ts"

/**
 * Makes the state of a fan-out that has not started.
 *
 * @since 0.1.0
 */
export const make = (program: Program): State => new State(program)

/**
 * A copy of everything that changes in a state.
 *
 * @since 0.1.0
 */
export type Snapshot = ReturnType<typeof countsOf> & { readonly memory: Int32Array }

const countsOf = (state: State) => {
  const { asking, deadline, dirtySize, instant, isAbandoned, live, paused, queueHead, queueSize, undoable, undoing } =
    state
  return { asking, deadline, dirtySize, instant, isAbandoned, live, paused, queueHead, queueSize, undoable, undoing }
}

/**
 * Copies the state. With {@link restore}, an explorer can go back and try another event.
 *
 * @since 0.1.0
 */
export const snapshot = (state: State): Snapshot => ({ ...countsOf(state), memory: state.memory.slice() })

/**
 * Restores a {@link snapshot} of a state of the same program.
 *
 * @since 0.1.0
 */
export const restore = (state: State, { memory, ...counts }: Snapshot): void => {
  state.memory.set(memory)
  Object.assign(state, counts)
}

/**
 * The first instant: the root is activated, and what the permits allow is started. With `starts: false`, starts are left to the next
 * {@link step}: so a stop that came first keeps everything from starting.
 *
 * @since 0.1.0
 */
export const open = (state: State, commands: Commands, starts = true): void => {
  activate(state, commands, 0)
  decideDirty(state, commands)
  if (starts) admit(state, commands)
}

/**
 * Applies all events of one instant. Updates `state` and sorts `events` in place.
 *
 * @since 0.1.0
 */
export const step = (state: State, events: Array<Event>, commands: Commands): void => {
  state.instant++
  sortEvents(events)
  let i = 0
  while (i < events.length && isEnd(events[i]!)) {
    record(state, commands, events[i]!)
    i++
  }
  decideDirty(state, commands)
  for (; i < events.length && !isStop(events[i]!); i++) {
    record(state, commands, events[i]!)
    decideDirty(state, commands)
  }
  if (i < events.length) stopAll(state, commands, events.at(-1)!.type === "abandoned")
  beginUndos(state, commands)
  admit(state, commands)
  pauseDeadlines(state, commands)
}

/**
 * Whether the owner is gone: nobody will get the result.
 *
 * @since 0.1.0
 */
export const isAbandoned = (state: State): boolean => state.isAbandoned

/**
 * The scopes whose undo has begun and is not over, the inner ones first.
 *
 * @since 0.1.0
 */
export const undoing = (state: State): ReadonlyArray<number> => {
  const scopes = new Set<number>()
  for (const effect of state.effect) if (effect >= beingUndone) scopes.add(effect - beingUndone)
  return [...scopes].sort((a, b) => b - a)
}

/**
 * The calls whose effects this scope is undoing, in plan order.
 *
 * @since 0.1.0
 */
export const undoneBy = (state: State, scope: number): ReadonlyArray<number> => {
  const calls: Array<number> = []
  for (let i = scope; i < state.program.nodes[scope]!.end; i++)
    if (state.effect[i] === beingUndone + scope) calls.push(i)
  return calls
}

/**
 * The scopes that contain a node, the inner ones first, including the node itself if it is one.
 *
 * @since 0.1.0
 */
export const scopesOf = (state: State, node: number): ReadonlyArray<number> => {
  const scopes: Array<number> = []
  for (let scope = state.scope[node]!; scope !== -1;) {
    scopes.push(scope)
    const { parent } = state.program.nodes[scope]!
    scope = parent === -1 ? -1 : state.scope[parent]!
  }
  return scopes
}

/**
 * The decision of a node, or `undefined` if there is none yet.
 *
 * @since 0.1.0
 */
export const decision = (state: State, node: number): Decision | undefined => State.decisions[state.status[node]!]

/**
 * Whether the node has been activated and has not decided.
 *
 * @since 0.1.0
 */
export const isActive = (state: State, node: number): boolean => state.status[node] === active

/**
 * @since 0.1.0
 */
export const phase = (state: State, call: number): Phase => State.phases[state.phase[call]!]!

/**
 * How many attempts hold a permit.
 *
 * @since 0.1.0
 */
export const live = (state: State): number => state.live

/**
 * The result of a call, as the policies were told. `none` if the owner stopped everything first, or if the call was
 * never activated.
 *
 * @since 0.1.0
 */
export const verdict = (state: State, call: number): "succeeded" | "failed" | "none" => {
  const d = decision(state, call)
  return d === "succeeded" || d === "failed" ? d : "none"
}

/**
 * The cause of a decision: the children that it counted, or something else.
 *
 * @since 0.1.0
 */
export const decidedBy = (state: State, node: number): ReadonlyArray<number> | "deadline" | "grace" | "stop" => {
  const by = State.causes[state.by[node]!]!
  return by === "children" ? state.program.nodes[node]!.children.filter((child) => isCounted(state, child)) : by
}

/**
 * Whether the parent counted this node in its decision.
 *
 * @since 0.1.0
 */
export const isCounted = (state: State, node: number): boolean => state.counted[node] === 1

/**
 * Whether the verdict of the call is success, every policy above succeeded and counted it, and the owner got the result.
 *
 * @since 0.1.0
 */
export const used = (state: State, call: number): boolean => {
  if (decision(state, call) !== "succeeded" || state.isAbandoned) return false
  for (let node = call; ;) {
    const parent = state.program.nodes[node]!.parent
    if (parent === -1) return true
    const d = decision(state, parent)
    if (!isCounted(state, node) || (d !== "succeeded" && d !== "some")) return false
    node = parent
  }
}

export type {
  /**
   * The state of one fan-out. Opaque: read it through this module.
   *
   * @since 0.1.0
   */
  State
}
