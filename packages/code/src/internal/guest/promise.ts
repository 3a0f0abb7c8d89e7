/**
 * The `Promise` of a program, and the driver of its async functions. The compile step turns each of those into a generator.
 * A stop calls the generator's `return`, which skips every `catch` and runs every `finally`.
 */
import { type Branch, enqueue, enter, shield, spawn, stopped, within } from "./branch.ts"
import { stop } from "./stop.ts"

export type Body = Generator<unknown, unknown, unknown>
type Handler = ((value: unknown) => unknown) | null | undefined
type Executor = (resolve: (value: unknown) => void, reject: (error: unknown) => void) => unknown

/** Hands a branch to the constructor, whose parameter belongs to the program. */
let wrapped: Branch | undefined

export class Promise {
  readonly #branch: Branch

  constructor(executor: Executor) {
    if (wrapped === undefined && typeof executor !== "function") throw new TypeError("Promise needs a function")
    const given = wrapped
    wrapped = undefined
    this.#branch = given ?? spawn((self) => execute(self, executor))
  }

  /** The branch of a value, if the value is a promise. */
  static branchIn(value: unknown): Branch | undefined {
    return typeof value === "object" && value !== null && #branch in value ? value.#branch : undefined
  }

  static resolve(value?: unknown): Promise {
    return Promise.branchIn(value) === undefined ? promiseOf(branchOf(value)) : (value as Promise)
  }

  static reject(error?: unknown): Promise {
    return promiseOf(spawn((self) => self.settle(false, error)))
  }

  static try(run: (...args: ReadonlyArray<unknown>) => unknown, ...args: ReadonlyArray<unknown>): Promise {
    return new Promise((resolve) => resolve(run(...args)))
  }

  static withResolvers(): { promise: Promise; resolve: unknown; reject: unknown } {
    const resolvers = { resolve: undefined as unknown, reject: undefined as unknown }
    const promise = new Promise((resolve, reject) => Object.assign(resolvers, { resolve, reject }))
    return { promise, ...resolvers }
  }

  then(onValue?: Handler, onError?: Handler): Promise {
    return task(() => chained(this, onValue, onError))
  }

  catch(onError?: Handler): Promise {
    return this.then(undefined, onError)
  }

  finally(cleanup?: (() => unknown) | null): Promise {
    return typeof cleanup === "function" ? task(() => cleaned(this, cleanup)) : this.then()
  }

  get [Symbol.toStringTag](): string {
    return "Promise"
  }
}

function* chained(source: Promise, onValue: Handler, onError: Handler): Body {
  let value: unknown
  try {
    value = yield source
  } catch (error) {
    if (typeof onError === "function") return onError(error)
    throw error
  }
  return typeof onValue === "function" ? onValue(value) : value
}

function* cleaned(source: Promise, cleanup: () => unknown): Body {
  try {
    return yield source
  } finally {
    const lower = shield()
    try {
      yield cleanup()
    } finally {
      lower()
    }
  }
}

export const promiseOf = (branch: Branch): Promise => {
  wrapped = branch
  return new Promise(undefined as never)
}

/** The branch that `await value` waits for. */
export const branchOf = (value: unknown): Branch => Promise.branchIn(value) ?? spawn((self) => resolve(self, value))

const rejectOnStop = (self: Branch): void => void (self.interrupt = () => self.settle(false, stopped()))

const execute = (self: Branch, executor: Executor): void => {
  let isResolved = false
  const once = (then: (value: unknown) => void) => (value: unknown) => {
    if (isResolved || self.settled !== undefined) return
    isResolved = true
    then(value)
  }
  const reject = once((error) => self.settle(false, error))
  rejectOnStop(self)
  try {
    executor(
      once((value) => resolve(self, value)),
      reject
    )
  } catch (error) {
    reject(error)
  }
}

/** Settles a branch with a value, or makes it follow a promise or another object that has a `then`. */
const resolve = (self: Branch, value: unknown): void => {
  if ((typeof value !== "object" && typeof value !== "function") || value === null) return self.settle(true, value)
  const source = Promise.branchIn(value)
  if (source === self) return self.settle(false, new TypeError("a promise cannot wait for itself"))
  rejectOnStop(self)
  if (source !== undefined) {
    self.waitFor([source])
    return enqueue(() => source.react(() => self.settle(source.settled!.isOk, source.settled!.value)))
  }
  try {
    const { then } = value as { readonly then?: unknown }
    if (typeof then !== "function") return self.settle(true, value)
    enqueue(() => {
      if (self.stopping === undefined) within(self, () => execute(self, then.bind(value) as Executor))
    })
  } catch (error) {
    self.settle(false, error)
  }
}

/** Runs a generator in a branch. Each `yield` is an `await`. Pass `first` if its first step has run already. */
export const drive = (self: Branch, body: Body, first?: IteratorResult<unknown>): void => {
  const advance = (how: "next" | "throw" | "return", input?: unknown, step?: IteratorResult<unknown>): void => {
    self.interrupt = undefined
    self.waitFor([])
    try {
      within(self, () => {
        const { done, value } = step ?? body[how](input)
        if (done !== true) suspend(branchOf(value))
        else if (self.stopping === undefined) resolve(self, value)
        else self.settle(false, stopped())
      })
    } catch (error) {
      self.settle(false, error)
    }
  }
  const suspend = (need: Branch): void => {
    const unwind = (): void => {
      if (self.interrupt === unwind && self.isOff) advance("return")
    }
    self.interrupt = unwind
    // the stop came during a `finally`, which has ended now
    if (self.isOff) return stop(self.children, {}, () => enqueue(unwind))
    self.waitFor([need])
    need.react(() => {
      if (self.interrupt === unwind && !self.isOff) advance(need.settled!.isOk ? "next" : "throw", need.settled!.value)
    })
  }
  advance("next", undefined, first)
}

const nothing = (): void => {}

/** Calls an async function. Its first step may call the function again, so that step runs with no further frames on the stack. */
export const task = (make: () => Body): Promise => {
  const self = spawn(nothing)
  if (self.settled !== undefined) return promiseOf(self)
  const outer = enter(self)
  try {
    const body = make()
    drive(self, body, body.next())
  } catch (error) {
    self.settle(false, error)
  } finally {
    enter(outer)
  }
  return promiseOf(self)
}
