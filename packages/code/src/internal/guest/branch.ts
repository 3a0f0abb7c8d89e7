/**
 * The files in this folder run inside the sandbox. They replace `Promise` and `async`, so that every piece of work has an owner.
 *
 * A **branch** is the state behind one promise: a call, a sleep, an async function, a `then`, a `new Promise` or a combinator.
 * The branch that is running when it is made becomes its parent.
 *
 * - **Linked while unfinished.** A parent lists a child until that child has settled and has no children.
 * - **One job at a time.** Reactions run from one queue, in the order that the language prescribes for promises.
 */

/** The program itself, or one `atomic` block. */
export interface Block {
  readonly id: number
  readonly outer: Block | undefined
  /** Borrowed losers that nobody has awaited since. */
  readonly lost: Set<Branch>
  /** Failed branches that nobody has awaited. */
  readonly failed: Set<Branch>
  /** The number of unanswered requests and open inner blocks. */
  open: number
  isClosed: boolean
}

export interface Settled {
  readonly isOk: boolean
  readonly value: unknown
}

/** A stop in progress. It has ended once the branch has settled, and so has every stopped branch below it. */
export interface Stopping {
  /** Absent after the end. */
  onEnded: Array<() => void> | undefined
}

let count = 0
let current: Branch | undefined
let jobs: Array<() => void> = []

const nobody: ReadonlyArray<Branch> = []

export class Branch {
  readonly id: number = ++count
  readonly children: Set<Branch> = new Set()
  readonly waiters: Set<Branch> = new Set()
  parent: Branch | undefined = current
  settled: Settled | undefined
  /** The branches that this one is waiting for. */
  needs: ReadonlyArray<Branch> = nobody
  stopping: Stopping | undefined
  /** Ends a stopped branch. Absent if only the host can end it. */
  interrupt: (() => void) | undefined
  /** For each `finally` that is running, the id of the last branch before it. */
  shields: Array<number> | undefined
  /** For each combinator whose arguments are being evaluated, the children made since its opening parenthesis. */
  marks: Array<Array<Branch>> | undefined
  private reactions: Array<() => void> = []
  private isSeen = false
  private readonly home: Block

  constructor(block: Block = running().block) {
    this.home = block
    this.parent?.marks?.at(-1)?.push(this)
    link(this)
  }

  /** The innermost open block around this branch. */
  get block(): Block {
    let block = this.home
    while (block.isClosed && block.outer !== undefined) block = block.outer
    return block
  }

  /** Whether the branch was stopped, and is not inside a `finally`. */
  get isOff(): boolean {
    return this.stopping !== undefined && this.shields?.[0] === undefined
  }

  settle(isOk: boolean, value: unknown): void {
    if (this.settled !== undefined) return
    this.settled = { isOk, value }
    this.interrupt = undefined
    this.waitFor(nobody)
    this.block.lost.delete(this)
    if (!isOk && !this.isSeen && this.stopping === undefined) this.block.failed.add(this)
    for (const reaction of this.reactions) jobs.push(reaction)
    this.reactions = []
    unlink(this)
  }

  /** Runs `reaction` as a job, once the branch has settled. */
  react(reaction: () => void): void {
    ;(this.settled === undefined ? this.reactions : jobs).push(reaction)
  }

  /** Replaces the branches that this one is waiting for. */
  waitFor(needs: ReadonlyArray<Branch>): void {
    for (const need of this.needs) need.waiters.delete(this)
    this.needs = needs
    for (const need of needs) {
      need.waiters.add(this)
      need.isSeen = true
      const { failed, lost } = need.block
      failed.delete(need)
      lost.delete(need)
    }
  }

  /** Becomes the parent of a branch. */
  adopt(child: Branch): void {
    const wasLinked = child.parent!.children.delete(child)
    child.parent = this
    if (wasLinked) link(child)
  }
}

/** A settled branch can start more work, as an executor can after `resolve`. So its ancestors may need their links back. */
const link = (branch: Branch): void => {
  for (let at = branch; at.parent !== undefined && !at.parent.children.has(at); at = at.parent)
    at.parent.children.add(at)
}

const unlink = (branch: Branch): void => {
  for (let at = branch; at.settled !== undefined && at.children.size === 0; at = at.parent)
    if (at.parent?.children.delete(at) !== true) return
}

/** The branch whose code is running. */
export const running = (): Branch => {
  if (current === undefined) throw new TypeError("this code runs outside the program, and cannot start anything")
  return current
}

/** Makes a branch the running one, and returns the one before. */
export const enter = (branch: Branch | undefined): Branch | undefined => {
  const outer = current
  current = branch
  return outer
}

export const within = <A>(branch: Branch, run: () => A): A => {
  const outer = enter(branch)
  try {
    return run()
  } finally {
    current = outer
  }
}

export const stopped = (): Error =>
  Object.assign(new Error("stopped, because it was no longer needed"), { name: "Stopped" })

/** Makes a child of the running branch, and runs `begin` inside it. A stopped branch starts nothing outside its `finally`. */
export const spawn = (begin: (self: Branch) => void, block?: Block): Branch => {
  const self = new Branch(block)
  if (self.parent?.isOff === true) {
    self.stopping = { onEnded: undefined }
    self.settle(false, stopped())
    return self
  }
  try {
    within(self, () => begin(self))
  } catch (error) {
    self.settle(false, error)
  }
  return self
}

/** Protects the running branch from a stop while it runs a `finally`. Returns the function that ends the protection. */
export const shield = (): (() => void) => {
  const shields = (running().shields ??= [])
  shields.push(count)
  return () => void shields.pop()
}

export const enqueue = (job: () => void): void => void jobs.push(job)

/** Runs jobs until none is left. */
export const drain = (): void => {
  while (jobs.length > 0) {
    const batch = jobs
    jobs = []
    for (const job of batch) job()
  }
}
