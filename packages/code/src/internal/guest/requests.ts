/**
 * Requests to the host: branches that only an event can settle.
 */
import type { Command, Send } from "../protocol.ts"
import { type Block, type Branch, spawn, stopped } from "./branch.ts"
import { dataOf, strictJson } from "./json.ts"
import { type Promise, promiseOf } from "./promise.ts"
import { listen } from "./stop.ts"

type Answer = (isOk: boolean, value: unknown) => void

interface Request {
  readonly block: Block
  readonly answer: Answer
  /** An undo cannot be stopped. */
  readonly isStoppable: boolean
}

/** The sandbox defines this function before it loads us. */
const host = Reflect.get(globalThis, "send") as Send
Reflect.deleteProperty(globalThis, "send")

const requests = new Map<number, Request>()

/** The blocks that may have finished since we last looked. */
export const changed: Set<Block> = new Set()

type Fields = Partial<{ id: number; block: number; number: number; name: string; text: string }>

export const send = (op: Command["op"], { block = 0, id = 0, name = "", number = 0, text = "" }: Fields): void =>
  host(op, id, block, number, name, text)

listen(({ id }) => {
  if (requests.get(id)?.isStoppable === true) send("stop", { id })
})

/** Waits for the event `id`. Until then, `block` is not finished. */
export const expect = (id: number, request: Request): void => {
  requests.set(id, request)
  request.block.open++
}

export const isExpected = (id: number): boolean => requests.has(id)

export const hasRequests = (): boolean => requests.size > 0

const withdraw = (id: number): Request | undefined => {
  const request = requests.get(id)
  if (request === undefined) return undefined
  requests.delete(id)
  request.block.open--
  changed.add(request.block)
  return request
}

export const answer = (id: number, isOk: boolean, json: string): void => withdraw(id)?.answer(isOk, dataOf(json))

/** The line of the program at which an error was made, or 0. */
export const lineOf = (error: unknown): number =>
  error instanceof Error ? Number(/[ (]program:(\d+)/.exec(String(error.stack))?.[1] ?? 0) : 0

const request = (op: Command["op"], fieldsOf: (origin: Error) => Fields): Branch =>
  spawn((self) => {
    const { block, id } = self
    // made now, so that its stack has the line of the request
    const origin = new Error()
    send(op, { ...fieldsOf(origin), id, block: block.id })
    const answer: Answer = (isOk, value) => self.settle(isOk, isOk ? value : Object.assign(origin, value))
    expect(id, { block, answer, isStoppable: true })
    // If a winner had to wait for the host to end its timer, another block could finish and be kept meanwhile.
    if (op === "sleep") self.interrupt = () => (withdraw(id), self.settle(false, stopped()))
  })

export const call = (name: string, params: unknown = {}): Promise =>
  promiseOf(request("call", (origin) => ({ name, number: lineOf(origin), text: strictJson(params, name) })))

export const sleep = (millis: unknown = 0): Branch =>
  request("sleep", () => {
    if (typeof millis !== "number" || !Number.isFinite(millis))
      throw new RangeError(`a time must be a finite number of milliseconds, got ${String(millis)}`)
    return { number: Math.max(0, millis) }
  })

export const describe = (...words: ReadonlyArray<unknown>): Promise =>
  promiseOf(request("describe", () => ({ text: words.flat().join(" ") })))
