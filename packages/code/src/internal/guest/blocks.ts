/**
 * The end of the program, and of each `atomic` block in it.
 *
 * - After a value, un-awaited work runs to its end, and a failure that nobody awaited fails the block. Borrowed losers are
 *   stopped once nothing else is left that could await them.
 * - After an error or a stop, everything in the block is stopped, and then an `atomic` block is undone.
 */
import { type Block, Branch, drain, type Settled, spawn, stopped, within } from "./branch.ts"
import { readableJson, textOf } from "./json.ts"
import { type Body, drive, type Promise, promiseOf } from "./promise.ts"
import { changed, expect, hasRequests, isExpected, lineOf, send } from "./requests.ts"
import { doomedBy, stop } from "./stop.ts"

interface Running {
  /** The branch of the promise that `atomic` has returned. */
  readonly holder: Branch
  readonly body: Branch
  readonly end: (settled: Settled) => void
}

/** The blocks whose end is not decided yet. */
const running = new Map<Block, Running>()

/** The ids of the holders of open blocks. Each counts as one request of the block around it. */
const holders = new Set<number>()

const makeBlock = (id: number, outer: Block | undefined): Block => ({
  ...{ id, outer, lost: new Set(), failed: new Set() },
  ...{ open: 0, isClosed: false }
})

function* called(run: () => unknown): Body {
  return yield run()
}

const begin = (holder: Branch, block: Block, run: () => unknown, end: Running["end"]): void => {
  const body = spawn((self) => drive(self, called(run)), block)
  running.set(block, { holder, body, end })
  body.react(() => changed.add(block))
  holder.interrupt = () => changed.add(block)
}

/** Decides the end of a block, if its time has come. */
const review = (block: Block, { body, end, holder }: Running): void => {
  const fail = (value: unknown): void => {
    running.delete(block)
    stop([body], { isForced: true }, () => end({ isOk: false, value }))
  }
  if (body.settled === undefined) return
  if (!body.settled.isOk) return fail(body.settled.value)
  if (holder.stopping !== undefined) return fail(stopped())
  if (block.open > 0) return stopLosers(block)
  const [unseen] = block.failed
  if (unseen !== undefined) return fail(unseen.settled!.value)
  running.delete(block)
  end(body.settled)
}

const stopLosers = (block: Block): void => {
  if (block.lost.size === 0) return
  const reach = { owns: (need: Branch) => need.block === block }
  const isOpen = (branch: Branch): boolean =>
    branch.block === block && (isExpected(branch.id) || holders.has(branch.id))
  if ([...doomedBy(block.lost, reach)].filter(isOpen).length < block.open) return
  const losers = [...block.lost]
  block.lost.clear()
  stop(losers, reach)
}

export const atomic = (run: unknown): Promise => {
  // a promise has started already, outside the block
  if (typeof run !== "function") throw new TypeError("atomic needs a function: atomic(async () => { ... })")
  const open = (holder: Branch): void => {
    const { block: outer, id } = holder
    const block = makeBlock(id, outer)
    send("open", { id, block: outer.id })
    holders.add(id)
    outer.open++
    begin(holder, block, run as () => unknown, ({ isOk, value }) => {
      block.isClosed = true
      holders.delete(id)
      outer.open--
      changed.add(outer)
      send(isOk ? "keep" : "undo", { id })
      if (isOk) return holder.settle(true, value)
      const answer = (_: boolean, undo: unknown): void =>
        holder.settle(false, value instanceof Error && Object.isExtensible(value) ? Object.assign(value, undo) : value)
      expect(id, { block: outer, answer, isStoppable: false })
    })
  }
  return promiseOf(spawn(open))
}

let hasEnded = false

const finish = ({ isOk, value }: Settled): void => {
  hasEnded = true
  if (isOk) send("return", { text: readableJson(value) })
  else send("throw", { number: lineOf(value), text: textOf(value) })
}

export const startProgram = (run: () => unknown): void => {
  const block = makeBlock(0, undefined)
  const holder = new Branch(block)
  within(holder, () => begin(holder, block, run, finish))
}

/** Runs the program until it has ended, or waits for the host. */
export const proceed = (): void => {
  drain()
  // one block at a time: if it wins a race, the others are stopped before they can keep their changes
  for (const block of changed) {
    changed.delete(block)
    const state = running.get(block)
    if (state !== undefined) review(block, state)
    drain()
  }
  if (!hasEnded && !hasRequests())
    finish({ isOk: false, value: "the program waits for a promise that nothing can settle" })
}
