/** Draws who pays one order, with which tool, and what goes wrong meanwhile. A scenario is JSON, so a failure can print it. */
import { prng } from "../../../core/test/support.ts"

export interface PayTool {
  readonly isKeyed?: boolean
  readonly canUndo?: boolean
  readonly canProbe?: boolean
  readonly needsApproval?: boolean
  /** The milliseconds after which the bank forgets a key, as the contract says. Default: never. */
  readonly keyLasts?: number
  readonly probeSeesAll?: boolean
  readonly mergeTries?: boolean
  /** The pause before a second attempt. Default: there is none. */
  readonly retriesAfter?: number
  /** How the handler reaches the bank, if not at once. `card` is another tool, which has no `once`. */
  readonly via?: "gate" | "questionAndGate" | "card"
}

export type Node =
  | "pay"
  | "needsApproval"
  | { readonly lasts: number }
  | { readonly failsAfter: number }
  | { readonly all: ReadonlyArray<Node> }
  | { readonly race: ReadonlyArray<Node> }
  | { readonly atomic: Node }
  | { readonly settled: Node }
  | { readonly composite: ReadonlyArray<Step> }

export type Step =
  | { readonly run: Node; readonly concurrency?: number }
  | { readonly atomic: ReadonlyArray<Step> }
  | { readonly parallel: ReadonlyArray<Step> }
  | { readonly caught: Step }

/** A process meets its fate instead of one of its writes to the log, counted from 0. Its job goes on after `pause`, and after a minute the inbox has been at work. */
export interface Fate {
  readonly kind: "crashes" | "freezes"
  readonly atWrite: number
  readonly pause: number
}

export interface Job {
  readonly steps: ReadonlyArray<Step>
  readonly owner?: string
  readonly startsAt?: number
  /** One for each of its first processes. */
  readonly fates?: ReadonlyArray<Fate>
}

export type Fault = "declines" | "losesRequest" | "losesResponse" | "isSlow" | "none"

export interface Scenario {
  readonly tool: PayTool
  readonly jobs: ReadonlyArray<Job>
  /** One for each of the bank's first requests. */
  readonly faults?: ReadonlyArray<Fault>
  /** The milliseconds that a response of the log takes. */
  readonly latency?: number
  /** So many probes fail before the first one answers. */
  readonly failedProbes?: number
}

type Random = ReturnType<typeof prng>

const some = <A>(random: Random, counts: ReadonlyArray<number>, make: () => A): ReadonlyArray<A> =>
  Array.from({ length: random.pick(counts) }, make)

/** Only a tool with an undo may run in a race or an atomic scope. */
interface Draw extends Random {
  readonly canUndo: boolean
}

const nodeOf = (random: Draw, depth: number): Node => {
  const millis = random.pick([10, 100, 700])
  if (depth === 0)
    return random.pick<Node>(["pay", "pay", "pay", "pay", "needsApproval", { lasts: millis }, { failsAfter: millis }])
  const child = (): Node => nodeOf(random, random.int(depth))
  const undoing: ReadonlyArray<() => Node> = [
    () => ({ atomic: { all: some(random, [1, 2, 3], child) } }),
    () => ({ race: some(random, [2, 2, 3], child) })
  ]
  return random.pick<() => Node>([
    ...(random.canUndo ? undoing : []),
    () => ({ all: some(random, [2, 2, 3], child) }),
    () => ({ settled: child() }),
    () => ({ composite: stepsOf(random, depth - 1) })
  ])()
}

const stepOf = (random: Draw, depth: number): Step => {
  const kind = depth === 0 ? "run" : random.pick(["run", "run", "run", "atomic", "parallel", "caught"] as const)
  if (kind === "atomic" && random.canUndo) return { atomic: stepsOf(random, depth - 1) }
  if (kind === "parallel") return { parallel: some(random, [2], () => stepOf(random, depth - 1)) }
  if (kind === "caught") return { caught: stepOf(random, depth) }
  return { run: nodeOf(random, depth), concurrency: random.pick([1, 2, 8, 8]) }
}

const stepsOf = (random: Draw, depth: number): ReadonlyArray<Step> =>
  some(random, [1, 1, 2], () => stepOf(random, depth))

const toolOf = (random: Random): PayTool => {
  const via = random.pick([undefined, undefined, undefined, "gate", "gate", "questionAndGate", "card"] as const)
  const isKeyed = random.int(2) === 0
  const needsApproval = random.int(6) === 0
  if (via === "card") return { via, needsApproval }
  return { isKeyed, needsApproval, canUndo: random.int(4) > 0, canProbe: random.int(3) === 0, ...(via && { via }) }
}

const fatesOf = (random: Random, { canProbe, canUndo }: PayTool): ReadonlyArray<Fate> => {
  // a request that a frozen process sends late can overtake a probe or an undo, which is a documented limit
  const mayFreeze = canProbe !== true && canUndo !== true
  const latest = [16, 8]
  return latest.slice(0, random.pick([0, 1, 2, 2])).map((writes) => ({
    kind: mayFreeze && random.int(2) === 0 ? "freezes" : "crashes",
    atWrite: random.int(writes),
    pause: random.pick([10, 500, 27_000, 60_000])
  }))
}

const termsOf = (random: Random, { isKeyed }: PayTool, jobs: ReadonlyArray<Job>): PayTool => {
  // a process may also freeze between the check of a key's age and its request
  const mayForget = isKeyed === true && !jobs.some(({ fates }) => fates!.some(({ kind }) => kind === "freezes"))
  return {
    probeSeesAll: random.int(2) === 0,
    mergeTries: random.int(2) === 0,
    ...(mayForget && random.pick([{}, { keyLasts: 300 }, { keyLasts: 10_000 }, { keyLasts: 300, retriesAfter: 1_000 }]))
  }
}

export const scenarioOf = (seed: number): Scenario => {
  const random = prng(seed)
  const tool = toolOf(random)
  const jobs = some(random, [1, 2, 2, 3], () => ({
    steps: stepsOf({ ...random, canUndo: tool.canUndo === true }, random.int(4)),
    owner: random.pick(["ada", "ada", "ada", "bob"]),
    startsAt: random.pick([0, 0, 30, 400, 25_000]),
    fates: fatesOf(random, tool)
  }))
  const faults = some(random, [0, 0, 1, 3], () =>
    random.pick<Fault>(["declines", "losesRequest", "losesResponse", "isSlow", "none"])
  )
  const latency = random.pick([0, 6])
  return {
    tool: { ...tool, ...termsOf(random, tool, jobs) },
    jobs,
    faults,
    latency,
    failedProbes: random.pick([0, 1, 3])
  }
}
