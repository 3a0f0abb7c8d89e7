/**
 * Gives servers the roots of the gateway's one host: the folders in which they may work.
 *
 * - **The configuration comes first.** The filesystem server replaces the folders in its arguments by the roots, and a remote
 *   server would learn the names of local folders. So these get no roots, unless their entry asks for them.
 * - **Calls wait for the roots.** A server says nothing when it has applied them, so it gets a moment for that.
 */
import { type Stats, statSync } from "node:fs"
import { resolve } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import * as Result from "effect/Result"
import type { Server } from "../config/types.ts"

/** The `Servers` of `McpTools.open` have their {@link Roots} under this key. */
export const RootsKey: unique symbol = Symbol.for("@toolscope/mcp/roots")

export type RootList = { roots: Array<{ uri: string }> }

const applyMillis = 250

const find = (word: string, cwd: string): Stats | undefined =>
  Result.getOrUndefined(Result.try(() => statSync(resolve(cwd, word))))

/** A path that we cannot find may be a folder in a container. */
const namesFolder = (word: string, cwd: string): boolean => {
  const found = find(word, cwd)
  return found?.isDirectory() ?? (/^([/\\.~]|[a-z]:[/\\])/i.test(word) && word.toLowerCase() !== "/c")
}

/** An argument may be a line for a shell, or `--flag=value`. But the path of a file is one word, even with a space in it. */
const wordsOf = (arg: string, cwd: string): ReadonlyArray<string> => {
  const isFile = (path: string) => find(path, cwd)?.isFile() === true
  if (isFile(arg.replace(/^-[^=]*=/, ""))) return []
  const rest = arg.replace(/(["'])(.+?)\1/g, (quoted, _, path: string) => (isFile(path) ? " " : quoted))
  return [arg, ...rest.split(/[\s="',]+/)].filter((word) => word !== "")
}

export const getsRoots = (server: Server): boolean => {
  if (server.toolscope?.roots !== undefined) return server.toolscope.roots
  if ("url" in server) return false
  const { args = [], cwd = "." } = server
  const words = args.flatMap((arg) => wordsOf(arg, cwd))
  return !words.some((word) => /^https?:/.test(word) || namesFolder(word, cwd))
}

export class Roots {
  /** Present once a host has offered roots. Only the servers that start later hear of them. */
  askHost: (() => Promise<RootList>) | undefined
  /** By server: tells it that the roots have changed. */
  readonly followers: Map<string, () => Promise<void>> = new Map()
  private readonly applying = new Set<Promise<unknown>>()

  list(): Promise<RootList> {
    return this.holdCalls(this.askHost!())
  }

  announceChange(): void {
    for (const tell of this.followers.values()) void this.holdCalls(tell())
  }

  /** Waits twice, because a server answers an announcement with a request. */
  async awaitApplied(): Promise<void> {
    await Promise.all(this.applying)
    await Promise.all(this.applying)
  }

  private holdCalls<A>(work: Promise<A>): Promise<A> {
    const applied: Promise<unknown> = Promise.allSettled([work])
      .then(() => sleep(applyMillis))
      .then(() => this.applying.delete(applied))
    this.applying.add(applied)
    return work
  }
}
