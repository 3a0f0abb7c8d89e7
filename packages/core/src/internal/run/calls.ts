/** Holds the `CallFacts` of all calls of a run, in as little memory as a large plan allows. */
import type { CompiledPlan } from "../plan/node.ts"
import type { Instant } from "./event.ts"
import { CallFacts, emptyHistory } from "./facts.ts"

const slotOffsets = { value: 0, json: 1, startedAt: 2, settledAt: 3 } as const
const slotsPerCall = 4

/**
 * The facts of all calls of a run, by node. A call gets an object when somebody asks for it, and a plain success is
 * packed into four slots again. Otherwise the garbage collector would copy two more objects for each call of a large plan.
 */
export class Calls {
  private readonly plan: CompiledPlan
  private readonly unpacked: Array<CallFacts | undefined>
  /** For each node, `slotsPerCall` values in a row. `slotOffsets` names them. */
  private readonly packed: Array<unknown>

  constructor(plan: CompiledPlan) {
    const { nodes } = plan
    this.plan = plan
    this.unpacked = new Array(nodes.length)
    this.packed = new Array(slotsPerCall * nodes.length)
  }

  get(index: number): CallFacts | undefined {
    return (this.unpacked[index] ??= this.unpack(index))
  }

  /** The call at an index that an event or the decision core names. Throws if that node is no call. */
  at(index: number): CallFacts {
    const call = this.get(index)
    if (call === undefined) throw new RangeError(`node ${index} of the plan is no call`)
    return call
  }

  /** In plan order. */
  values(): ReadonlyArray<CallFacts> {
    return this.plan.calls().map(({ index }) => this.at(index))
  }

  /**
   * The number of the attempt that waits for a permit. A call that returns to the queue in the middle of an attempt, as
   * after a person's answer, keeps its number.
   */
  queuedAttempt(index: number): number {
    const call = this.unpacked[index]
    return call === undefined ? 1 : call.attempts + (call.isRunning ? 0 : 1)
  }

  /** The value of a call that has succeeded. */
  valueAt(index: number): unknown {
    const end = this.unpacked[index]?.end
    return end?._tag === "success" ? end.value : this.packed[slotsPerCall * index + slotOffsets.value]
  }

  /** Packs a settled call, unless there is more to know about it than its answer and its times. */
  pack({ end, history, settledAt, spec: { index }, startedAt, stop }: CallFacts): void {
    // The slots have no room for `shown`, the JSON with its secrets masked, or for `forModel`, the content that a model
    // reads in place of the value.
    if (end?._tag !== "success" || end.shown !== undefined || stop !== undefined || history !== emptyHistory) return
    if (end.forModel !== undefined) return
    this.unpacked[index] = undefined
    const firstSlot = slotsPerCall * index
    this.packed[firstSlot + slotOffsets.value] = end.value
    this.packed[firstSlot + slotOffsets.json] = end.json
    this.packed[firstSlot + slotOffsets.startedAt] = startedAt
    this.packed[firstSlot + slotOffsets.settledAt] = settledAt
  }

  private unpack(index: number): CallFacts | undefined {
    const spec = this.plan.callAt(index)
    const call = spec && new CallFacts(spec)
    const firstSlot = slotsPerCall * index
    const isPacked = this.packed[firstSlot + slotOffsets.settledAt] !== undefined
    if (call === undefined || !isPacked) return call
    const [value, json, startedAt, settledAt] = this.packed.slice(firstSlot, firstSlot + slotsPerCall)
    call.attempts = 1
    call.end = { _tag: "success", value, json }
    call.startedAt = startedAt as Instant
    call.settle(settledAt as Instant)
    return call
  }
}
