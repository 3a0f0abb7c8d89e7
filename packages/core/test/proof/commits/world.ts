/**
 * The world outside of the processes. Only tools write to it, so it can judge what the report claims.
 */
import type { Session } from "@toolscope/core"
import type { Call, Shape, Step } from "./scenario.ts"

export interface Place {
  /** The position of a call or step in its scenario. */
  readonly path: string
  /** Whether a handler around the call may be retried, and then run the call again under the same keys. */
  readonly isRetried: boolean
}

interface Change extends Place {
  readonly call: Call
}

const runsChild = (step: Step): boolean =>
  step.kind === "child" || (step.kind === "parallel" && step.steps.some(runsChild))

/** Whether a call may be undone although it has succeeded, or may report the effects of a child run. */
const mayDiscard = (shape: Shape): boolean => {
  if (shape.kind === "call") return shape.steps.some(runsChild)
  if (shape.kind === "deadline") return mayDiscard(shape.shape)
  return ["atomic", "race", "inTurn"].includes(shape.kind) || shape.shapes.some(mayDiscard)
}

export class World {
  readonly faults: Array<string> = []
  /** The keys of the changes that nobody has undone. */
  readonly remaining = new Set<string>()
  /** The keys whose undo has started in this process. The next process may start it again. */
  readonly undoing = new Set<string>()
  /** How many handlers have started. */
  starts = 0
  flakyProbes = 0
  /** Every change that was ever made, by its key. */
  private readonly changes = new Map<string, Change>()

  change(key: string, change: Change): void {
    const { changes, faults, remaining } = this
    const { call, isRetried, path } = change
    if (!isRetried && !call.isKeyed && [...remaining].some((other) => changes.get(other)!.path === path))
      faults.push(`${path} has acted twice`)
    if (!isRetried && this.undoing.has(key)) faults.push(`${path} acts again after its undo`)
    const owner = changes.get(key)?.path ?? path
    if (!isRetried && owner !== path) faults.push(`${owner} and ${path} share the key ${key}`)
    changes.set(key, change)
    remaining.add(key)
  }

  startUndo(key: string, isRetried: boolean): void {
    if (this.undoing.has(key) && !isRetried) this.faults.push(`one process undoes ${key} twice`)
    this.undoing.add(key)
  }

  /** Compares the world with the final report of `shape`. */
  judge(shape: Shape, { calls, status }: Session.StoredRun["report"]): void {
    const { changes, faults, remaining } = this
    const states = new Map(calls.flatMap(({ effects }) => effects.map(({ key, state }) => [key, state])))
    // a late undo comes after the report
    const mustBeUndone = shape.kind === "atomic" && status !== "succeeded" && !calls.some((call) => call.leftBehind)
    for (const key of remaining) {
      const state = states.get(key) ?? "not reported"
      if (state === "not reported" || state === "compensated") faults.push(`${key} remains, and is ${state}`)
      if (mustBeUndone && hasUndoInContract(changes.get(key)) && state !== "compensationFailed")
        faults.push(`${key} outlives its atomic`)
    }
    for (const { effects, leftBehind, outcome } of calls)
      for (const { error, key, state } of effects) {
        const change = changes.get(key)
        if (hasUndoInContract(change) && error?.includes("only its handler"))
          faults.push(`the undo of ${key} is lost, although its contract has it`)
        if (leftBehind) continue
        // only a keyed tool promises that undoing a repetition undoes the first change too
        const isGone = change !== undefined && !remaining.has(key) && (change.call.isKeyed || !change.isRetried)
        if (isGone && state === "committed") faults.push(`${key} is gone, and is committed`)
        if (outcome === "Succeeded" && state !== "committed" && !mayDiscard(shape))
          faults.push(`${key} is ${state}, although its call has succeeded`)
      }
  }
}

const hasUndoInContract = (change: Change | undefined) =>
  change?.call.undo !== undefined && change.call.undo.givenTo !== "commit"
