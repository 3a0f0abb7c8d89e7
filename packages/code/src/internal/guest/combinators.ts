/**
 * `Promise.all` and its relatives. A combinator owns the branches that were made between its parentheses. Once its rule has
 * decided, it stops the losers among them, waits for them, and only then settles. Older promises are only **borrowed**, and keep running.
 */
import { type Branch, running, type Settled, spawn, stopped, within } from "./branch.ts"
import { branchOf, Promise, promiseOf } from "./promise.ts"
import { sleep } from "./requests.ts"
import { lose, stop } from "./stop.ts"

interface Decider {
  readonly inputs: ReadonlyArray<Branch>
  readonly decide: (isOk: boolean, value: unknown) => void
  /** Calls `then` after a time, unless the rule has decided by then. */
  readonly after: (millis: unknown, then: () => void) => void
}

/** Returns the function that learns how each input has settled. */
type Rule = (decider: Decider) => (index: number, settled: Settled) => void

type Combinator = (...args: ReadonlyArray<any>) => Promise

/** The children that the next combinator will own. Set between its closing parenthesis and its start. */
let owned: ReadonlyArray<Branch> = []

const combinators = new Set<unknown>()

const combine = (inputsOf: () => Iterable<unknown>, rule: Rule, keepsFailures = false): Promise => {
  const mine = owned
  owned = []
  const begin = (self: Branch): void => {
    const timers: Array<Branch> = []
    const owns = ({ parent }: Branch): boolean => parent === self
    let isDecided = false
    const decide: Decider["decide"] = (isOk, value) => {
      if (isDecided || self.stopping !== undefined) return
      isDecided = true
      const losers = self.needs.filter(({ settled }) => settled === undefined || (!settled.isOk && !keepsFailures))
      self.waitFor([])
      for (const loser of losers) if (!owns(loser)) lose(loser)
      stop(isOk ? [...losers.filter(owns), ...timers] : self.children, { owns }, () => self.settle(isOk, value))
    }
    const after: Decider["after"] = (millis, then) => {
      if (isDecided || self.stopping !== undefined) return
      const timer = within(self, () => sleep(millis))
      timers.push(timer)
      self.waitFor([...self.needs, timer])
      timer.react(() => (timer.settled!.isOk ? then() : decide(false, timer.settled!.value)))
    }
    for (const child of mine) self.adopt(child)
    self.interrupt = () => self.settle(false, stopped())
    try {
      const inputs = [...inputsOf()].map(branchOf)
      self.waitFor(inputs)
      const settles = rule({ inputs, decide, after })
      inputs.forEach((input, index) => input.react(() => (isDecided ? undefined : settles(index, input.settled!))))
    } catch (error) {
      decide(false, error)
    }
  }
  return promiseOf(spawn(begin))
}

/** The grace of each promise that was marked as advisory. */
const graces = new WeakMap<Branch, unknown>()

/** Succeeds when every input has, apart from advisory ones. Fails with the first failure. */
const allRule: Rule = ({ after, decide, inputs }) => {
  const values: Array<unknown> = inputs.map(() => undefined)
  let left = inputs.length
  let essential = inputs.filter((input) => !graces.has(input)).length
  const finish = (): void => decide(true, values)
  const startGrace = (): void => {
    const waiting = inputs.filter((input) => graces.has(input) && input.settled === undefined)
    if (waiting.length > 0) after(Math.max(...waiting.map((input) => Number(graces.get(input)))), finish)
  }
  if (left === 0) finish()
  else if (essential === 0) startGrace()
  return (index, { isOk, value }) => {
    const isAdvisory = graces.has(inputs[index]!)
    if (!isOk && !isAdvisory) return decide(false, value)
    if (isOk) values[index] = value
    if (--left === 0) finish()
    else if (!isAdvisory && --essential === 0) startGrace()
  }
}

/** Succeeds when every input has settled. */
const settledRule: Rule = ({ decide, inputs }) => {
  const values: Array<unknown> = inputs.map(() => undefined)
  let left = inputs.length
  if (left === 0) decide(true, values)
  return (index, { isOk, value }) => {
    values[index] = isOk ? { status: "fulfilled", value } : { status: "rejected", reason: value }
    if (--left === 0) decide(true, values)
  }
}

/** Settles as the first input does. */
const raceRule: Rule =
  ({ decide }) =>
  (_, { isOk, value }) =>
    decide(isOk, value)

/**
 * Succeeds with the first `needed` values, in the order of their arrival, or with `atLeast` or more once every input has
 * settled. Fails once `atLeast` is out of reach.
 */
const quorumRule =
  (needed: number, pick: (values: ReadonlyArray<unknown>) => unknown, atLeast = needed): Rule =>
  ({ decide, inputs }) => {
    // made now, so that its stack has the line of the combinator
    const error = new AggregateError([])
    const values: Array<unknown> = []
    const errors = new Map<number, unknown>()
    const judge = (): void => {
      const haveAllSettled = values.length + errors.size === inputs.length
      if (values.length >= (haveAllSettled ? atLeast : needed)) return decide(true, pick(values))
      if (inputs.length - errors.size >= atLeast) return
      error.errors = [...errors].sort(([a], [b]) => a - b).map(([, one]) => one)
      const why = (error.errors as ReadonlyArray<unknown>).slice(0, 5).map(String)
      error.message = [`${atLeast} of ${inputs.length} had to succeed`, ...why].join("; ")
      decide(false, error)
    }
    if (!Number.isInteger(needed) || needed < 0) throw new RangeError(`quorum needs a whole number, got ${needed}`)
    if (!Number.isInteger(atLeast) || atLeast < 0 || atLeast > needed)
      throw new RangeError(`atLeast must be a whole number between 0 and ${needed}, got ${atLeast}`)
    judge()
    return (index, { isOk, value }) => {
      if (isOk) values.push(value)
      else errors.set(index, value)
      judge()
    }
  }

/** Settles as its one input does, or fails after `millis`. */
const timeoutRule =
  (millis: unknown): Rule =>
  (decider) => {
    const error = Object.assign(new Error(`no result within ${String(millis)} ms`), { name: "TimeoutError" })
    decider.after(millis, () => decider.decide(false, error))
    return raceRule(decider)
  }

const register = (combinator: Combinator): Combinator => {
  combinators.add(combinator)
  return combinator
}

type Inputs = Iterable<unknown>

export const statics: Readonly<Record<"all" | "allSettled" | "any" | "race", Combinator>> = {
  all: register((inputs: Inputs) => combine(() => inputs, allRule)),
  allSettled: register((inputs: Inputs) => combine(() => inputs, settledRule, true)),
  race: register((inputs: Inputs) => combine(() => inputs, raceRule)),
  any: register((inputs: Inputs) =>
    combine(
      () => inputs,
      quorumRule(1, ([first]) => first)
    )
  )
}

export const quorum: Combinator = register((needed: number, inputs: Inputs, options?: { readonly atLeast?: number }) =>
  combine(
    () => inputs,
    quorumRule(needed, (values) => values, options?.atLeast)
  )
)

/** The `quorum` of a program that was stored before it had options. */
export const quorumWithoutOptions: Combinator = register((needed: number, inputs: Inputs) => quorum(needed, inputs))

export const timeout: Combinator = register((millis: unknown, work: unknown) =>
  combine(() => [typeof work === "function" ? (work as () => unknown)() : work], timeoutRule(millis))
)

/** Like `Promise.all`, for inputs that `start` makes. */
export const allOf = (start: () => Inputs): Promise => combine(start, allRule)

export const advisory = (work: unknown, grace: unknown = 250): Promise => {
  const promise = Promise.resolve(work).catch(() => undefined)
  graces.set(branchOf(promise), grace)
  return promise
}

/**
 * Evaluates the callee of what may be a combinator, before its arguments. The program may have a function of that name
 * itself, which we leave alone.
 */
export const owning = (callee: unknown, receiver?: unknown): unknown => {
  if (!combinators.has(callee)) return typeof callee === "function" ? callee.bind(receiver) : callee
  const marks = (running().marks ??= [])
  const depth = marks.push([]) - 1
  return (...args: ReadonlyArray<unknown>) => {
    // an argument that threw has left its own marks above ours
    owned = marks.splice(depth).flat()
    return (callee as Combinator)(...args)
  }
}
