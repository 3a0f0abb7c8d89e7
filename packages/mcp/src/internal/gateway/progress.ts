/**
 * Progress for the host: a number that only grows.
 *
 * For a plan, that is the number of settled calls plus the reported part of the running ones. For a single tool, it is what the tool reports.
 */
import type { Journal } from "@toolscope/core"

/** The content of `notifications/progress`, without its token. */
export interface Step {
  readonly progress: number
  readonly total?: number
  readonly message?: string
}

/** The smallest step, for signs of life and reports without a number. */
const tiny = 1e-6

/** Progress of a single tool. */
export class Own {
  private last = -Infinity

  next(event: Journal.Event): Step | undefined {
    if (event.type !== "attempt.progress" || event.done <= this.last) return undefined
    const { done, message, total } = event
    this.last = done
    return {
      progress: done,
      ...(total === undefined ? {} : { total }),
      ...(message === undefined ? {} : { message })
    }
  }

  beat(): Step {
    this.last = Math.max(this.last, 0) + tiny
    return { progress: this.last }
  }
}

/** Progress of a plan. */
export class Progress {
  private readonly total: number
  /** How far each call is: 1 if it has settled. */
  private readonly parts = new Map<string, number>()
  private last = 0

  /** `total`: the number of calls in the plan. */
  constructor(total: number) {
    this.total = total
  }

  next(event: Journal.Event): Step | undefined {
    if (event.type === "call.settled") {
      this.parts.set(event.call, 1)
      return this.step(`${event.call}: ${event.outcome}`)
    }
    if (event.type !== "attempt.progress" || this.parts.get(event.call) === 1) return undefined
    const { call, done, message, total = 0 } = event
    // only the answer completes a call
    if (total > 0) this.parts.set(call, Math.min(Math.max(done / total, 0), 0.99))
    return this.step(`${call}: ${message ?? (total > 0 ? `${done} of ${total}` : `at ${done}`)}`)
  }

  beat(): Step {
    const settled = [...this.parts.values()].filter((part) => part === 1).length
    return this.step(`${settled} of ${this.total} calls have ended`)
  }

  private step(message: string): Step {
    const sum = [...this.parts.values()].reduce((all, part) => all + part, 0)
    this.last = Math.max(sum, this.last + tiny)
    return { progress: this.last, total: this.total, message }
  }
}

/** The names of the tools in a plan document, one for each call. */
export const toolsIn = (plan: unknown): ReadonlyArray<string> =>
  nodesIn(plan).flatMap(({ call }) => (typeof call === "string" ? [call] : []))

export const hasAtomic = (plan: unknown): boolean => nodesIn(plan).some((node) => "atomic" in node)

const nodesIn = (plan: unknown): ReadonlyArray<Record<string, unknown>> => {
  const nodes: Array<Record<string, unknown>> = []
  const open: Array<unknown> = [plan]
  for (let node = open.pop(); node !== undefined; node = open.pop()) {
    if (typeof node !== "object" || node === null) continue
    const { advisory, all, atomic, firstSuccess, of, settled } = node as Record<string, unknown>
    nodes.push(node as Record<string, unknown>)
    for (const below of [advisory, all, atomic, firstSuccess, of, settled]) {
      if (Array.isArray(below)) for (const child of below) open.push(child)
      else if (below !== undefined) open.push(below)
    }
  }
  return nodes
}
