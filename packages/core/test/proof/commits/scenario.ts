/**
 * Makes a random scenario from a seed: a small plan in which each call has its own contract and its own handler. A
 * scenario is plain data, so a failing test can print it. All times are milliseconds.
 */
import type { Random } from "../programs/scenario.ts"

/** A request that changes the world. It waits `before` and `after` the change. */
export interface Act {
  readonly kind: "act"
  readonly before: number
  readonly after: number
  readonly fails: "beforeChange" | "afterChange" | "inFirstAttempt" | undefined
}

/** One step of a handler. */
export type Step =
  | Act
  | { readonly kind: "parallel"; readonly steps: readonly [Step, Step]; readonly stagger: number }
  | { readonly kind: "sleep" | "sleepInFirstAttempt"; readonly millis: number }
  | { readonly kind: "ask" | "fail" | "failInFirstAttempt" }
  | { readonly kind: "child"; readonly shape: Shape; readonly drain: number | undefined; readonly mayFail: boolean }

export interface Undo {
  /** Whether the contract has the function, or the handler passes it to each commit. */
  readonly givenTo: "contract" | "commit" | "both"
  readonly millis: number
  readonly fails: boolean
}

export interface Call {
  readonly kind: "call"
  /** `undefined` if the call only reads. */
  readonly commit: "atStart" | "marked" | undefined
  readonly isKeyed: boolean
  /** Whether the handler ignores stops. */
  readonly isDeaf: boolean
  readonly undo: Undo | undefined
  /** A flaky probe fails every second time. */
  readonly probe: "reliable" | "flaky" | undefined
  readonly retry: "atOnce" | "afterBackoff" | undefined
  readonly timeout: number | undefined
  readonly steps: ReadonlyArray<Step>
}

const policies = ["all", "atomic", "atomic", "race", "inTurn", "settled", "advisory"] as const

export type Shape =
  | Call
  | { readonly kind: (typeof policies)[number]; readonly shapes: readonly [Shape, Shape] }
  | { readonly kind: "deadline"; readonly millis: number; readonly shape: Shape }

export interface Scenario {
  readonly shape: Shape
  readonly limits: Readonly<Record<"drain" | "undo" | "concurrency", number | undefined>>
  readonly isLogSlow: boolean
}

export const scenarioOf = ({ int, pick }: Random): Scenario => {
  const oneIn = (n: number) => int(n) === 0
  /** Returns one of the values in one of `n` cases. */
  const sometimes = <const A>(n: number, values: ReadonlyArray<A>) => (oneIn(n) ? pick(values) : undefined)

  const act = (): Act => ({
    kind: "act",
    before: pick([0, 0, 5, 20]),
    after: pick([0, 5, 20, 40]),
    fails: sometimes(3, ["beforeChange", "afterChange", "afterChange", "inFirstAttempt"])
  })
  const sleep = () => sometimes<Step>(2, [{ kind: "sleep", millis: pick([3, 10, 25, 40]) }])
  const commits = () =>
    pick<ReadonlyArray<Step | undefined>>([
      [act()],
      [act()],
      [act(), sleep(), act()],
      [{ kind: "parallel", steps: [act(), act()], stagger: pick([0, 0, 7, 22]) }]
    ])

  const callOf = (commit: Call["commit"], work: ReadonlyArray<Step | undefined>, needsUndo: boolean): Call => {
    const slowStart = sometimes<Step>(5, [{ kind: "sleepInFirstAttempt", millis: pick([20, 50, 120]) }])
    const failure = sometimes<Step>(commit === undefined ? 2 : 6, [{ kind: "fail" }, { kind: "failInFirstAttempt" }])
    const steps = [slowStart ?? sleep(), ...work, sleep(), failure].filter((step) => step !== undefined)
    if (oneIn(14)) steps.splice(int(steps.length + 1), 0, { kind: "ask" })
    const retry = sometimes(3, ["atOnce", "afterBackoff"])
    const givenTo = commit === "marked" ? pick(["contract", "commit", "commit", "both"] as const) : "contract"
    return {
      kind: "call",
      commit,
      // a plan is invalid if it retries a call that has always acted and is unsafe to repeat
      isKeyed: oneIn(4) || (commit === "atStart" && retry !== undefined),
      isDeaf: oneIn(4),
      undo: needsUndo || !oneIn(4) ? { givenTo, millis: pick([0, 7, 30]), fails: oneIn(15) } : undefined,
      probe: sometimes(2, ["reliable", "reliable", "flaky"]),
      retry,
      timeout: sometimes(retry === undefined ? 4 : 2, [8, 20, 30]),
      steps
    }
  }

  /** A plan is invalid if it may discard a call that has no undo. */
  const shapeOf = (depth: number, needsUndo: boolean): Shape => {
    if (depth === 0) {
      const commit = pick([undefined, "atStart", "marked", "marked", "marked", "marked"] as const)
      return callOf(commit, commit === "marked" ? commits() : commit === "atStart" ? [act()] : [], needsUndo)
    }
    const kind = pick([...policies, "deadline", "child", "child", "child"] as const)
    if (kind === "deadline") return { kind, millis: pick([4, 12, 28, 50]), shape: shapeOf(depth - 1, needsUndo) }
    if (kind === "child") {
      const child: Step = { kind, shape: shapeOf(depth - 1, false), drain: sometimes(3, [0, 8]), mayFail: oneIn(3) }
      return callOf("marked", [sometimes(5, [act()]), child, sometimes(6, [act()])], needsUndo)
    }
    const discards = needsUndo || kind === "atomic" || kind === "race"
    return { kind, shapes: [shapeOf(depth - 1, discards), shapeOf(int(depth), discards)] }
  }

  /** A call whose timeout may elapse before its commit or during its undo, and which is then retried. */
  const retriedCall = (): Call => {
    const slowStart = sometimes<Step>(2, [{ kind: "sleepInFirstAttempt", millis: pick([40, 50]) }])
    return {
      ...callOf("marked", [], true),
      isDeaf: slowStart !== undefined,
      retry: pick(["atOnce", "atOnce", "afterBackoff"] as const),
      timeout: pick([20, 30]),
      steps: [slowStart, ...commits()].filter((step) => step !== undefined)
    }
  }

  /** A call whose parallel commits may both be in doubt after a crash, with undos that only its handler knows. */
  const parallelCall = (): Call => ({
    ...callOf("marked", [], true),
    isKeyed: false,
    probe: undefined,
    undo: { givenTo: "commit", millis: pick([7, 30]), fails: false },
    steps: [{ kind: "parallel", steps: [{ ...act(), after: 40 }, act()], stagger: pick([0, 0, 7]) }]
  })

  /** A call that commits while it asks a question or runs a child. */
  const branchingCall = (): Call => {
    const child: Step = { kind: "child", shape: shapeOf(0, false), drain: sometimes(3, [0, 8]), mayFail: oneIn(3) }
    const [commit, other] = [{ ...act(), after: 40 }, pick<Step>([child, child, { kind: "ask" }])]
    const steps = oneIn(2) ? ([commit, other] as const) : ([other, commit] as const)
    return {
      ...(oneIn(2) ? parallelCall() : callOf("marked", [], false)),
      steps: [{ kind: "parallel", steps, stagger: pick([0, 7, 22]) }]
    }
  }

  const limits = { drain: sometimes(2, [0, 8, 30]), undo: sometimes(5, [10]), concurrency: sometimes(5, [1]) }
  const isLogSlow = oneIn(2)
  // chance alone rarely builds this
  if (oneIn(4)) return { shape: retriedCall(), limits: { ...limits, drain: pick([0, 8, 30]) }, isLogSlow }
  if (oneIn(6)) return { shape: branchingCall(), limits, isLogSlow }
  // most faults of recovery need only one call, and small plans have few ticks to crash at
  const shape = shapeOf(pick([0, 0, 0, 0, 1, 1, 2]), false)
  // a plan that only reads has no effect to recover
  const onlyReads = shape.kind === "call" && shape.commit === undefined
  return { shape: onlyReads ? parallelCall() : shape, limits, isLogSlow }
}
