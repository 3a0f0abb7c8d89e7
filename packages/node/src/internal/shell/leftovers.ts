/**
 * `Kept` owns the processes that the commands of one shell have left to one chat, or to the shell's scope itself.
 *
 * - **Ended once.** After `end`, it takes nothing more, and the next command gets a new one.
 * - **Idle only in a chat**, and never while one of that chat's commands runs.
 */
import type { ChatProcessRegistry, LeftoverProcesses } from "@toolscope/core/internal/shared/tools"
import { end, type Family, find, type Stat } from "@toolscope/support/internal/shared/families"
import { forget, watch } from "./watchdog.ts"

/** Milliseconds from SIGTERM to SIGKILL. */
export const graceMillis = 2_000

/** The longest delay of a timer. */
const maxMillis = 2 ** 31 - 1

const outsideChats = new Set<LeftoverProcesses>()

/** Keeps the leftovers of all commands that run for no chat. */
export const ofProcess: ChatProcessRegistry = {
  list: () => [...outsideChats],
  add: (leftovers) => void outsideChats.add(leftovers),
  remove: (leftovers) => void outsideChats.delete(leftovers)
}

export class Kept implements LeftoverProcesses {
  /** The ways to kill that the model has read, and that no end of this owner has outdated. */
  readonly hints: Set<string> = new Set()
  private readonly families = new Set<Family>()
  private readonly registry: ChatProcessRegistry
  private readonly idleMillis: number
  private readonly onEnd: () => void
  private commands = 0
  private timer: NodeJS.Timeout | undefined
  private ending: Promise<void> | undefined

  constructor(registry: ChatProcessRegistry, idleMillis: number, onEnd: () => void) {
    this.registry = registry
    this.idleMillis = registry === ofProcess ? Infinity : idleMillis
    this.onEnd = onEnd
    registry.add(this)
  }

  get isOpen(): boolean {
    return this.ending === undefined
  }

  /** "Idle only in a chat". */
  async during<A>(command: () => Promise<A>): Promise<A> {
    this.commands++
    this.touch()
    try {
      return await command()
    } finally {
      this.commands--
      this.touch()
      // most chats leave nothing, and must cost no memory
      if (this.commands === 0 && this.hints.size === 0) void this.end()
    }
  }

  /** The number of the command's leader is free as soon as its group is empty, so it no longer counts by itself. */
  keep(command: Family, known: ReadonlyArray<Stat>, hint: string): void {
    const earlier = [...this.families]
    for (const [i, living] of (earlier.length === 0 ? [] : find(earlier)).entries())
      if (living.length === 0) this.drop(earlier[i]!)
    const family = { ...command, pid: undefined, formerPid: command.pid, known }
    this.families.add(family)
    this.hints.add(hint)
    watch(family)
  }

  touch(): void {
    clearTimeout(this.timer)
    const isIdle = this.isOpen && this.commands === 0 && this.idleMillis <= maxMillis
    if (isIdle) this.timer = setTimeout(() => void this.end(), this.idleMillis).unref()
  }

  end(): Promise<void> {
    return (this.ending ??= this.endAll())
  }

  private async endAll(): Promise<void> {
    clearTimeout(this.timer)
    this.hints.clear()
    const killAt = performance.now() + graceMillis
    await (this.families.size === 0 ? undefined : end([...this.families], () => performance.now() > killAt))
    for (const family of this.families) this.drop(family)
    this.registry.remove(this)
    this.onEnd()
  }

  private drop(family: Family): void {
    this.families.delete(family)
    forget(family)
  }
}
