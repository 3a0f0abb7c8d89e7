/**
 * Reads the size of the JavaScript heap, in Node only. Browsers do not tell it, workerd and Bun answer with placeholders,
 * and Deno asks for a permission before it reads the environment. There, the limit counts as infinite.
 */
import { isWorkerd } from "./platform.ts"

/** The part of Node's `process` that we use. The package must load without it. */
export interface NodeProcess {
  readonly versions?: Readonly<Record<string, string | undefined>>
  readonly execArgv?: ReadonlyArray<string>
  readonly env?: Readonly<Record<string, string | undefined>>
  readonly getBuiltinModule?: (name: string) => unknown
}

interface V8 {
  readonly getHeapStatistics: () => { readonly heap_size_limit: number }
  readonly getHeapSpaceStatistics: () => ReadonlyArray<{
    readonly space_name: string
    readonly space_used_size: number
  }>
}

interface WorkerThreads {
  readonly resourceLimits?: { readonly maxYoungGenerationSizeMb?: number }
}

/** The old generation of the heap, which holds every object that lives for long. The process dies when it is full. */
export interface Heap {
  readonly limitBytes: number
  /** Garbage that is not collected yet counts as used. */
  readonly readFreeBytes: () => number
}

const megabyte = 2 ** 20

/** The sizes of our caches are chosen for a heap of at least this limit. */
const fullSizeLimitBytes = 2_048 * megabyte

/** By default, V8 keeps up to this share of the whole heap for new objects. */
const defaultYoungShare = 3 / 35

const maxDefaultSemiSpaceBytes = 64 * megabyte

const unknownHeap: Heap = { limitBytes: Infinity, readFreeBytes: () => Infinity }

/** The value of a flag such as `--max-old-space-size=512`. The last one counts, and the command line follows `NODE_OPTIONS`. */
const findFlagBytes = ({ env, execArgv = [] }: NodeProcess, name: string): number | undefined => {
  const flags = [env?.["NODE_OPTIONS"] ?? "", ...execArgv].join(" ").replaceAll("_", "-")
  const megabytes = Number([...flags.matchAll(new RegExp(`--${name}=(\\d+)`, "g"))].at(-1)?.[1])
  return megabytes > 0 ? megabytes * megabyte : undefined
}

/**
 * V8 reports only the limit of the whole heap. That includes the young generation, which may be larger than a small old
 * one: `--max-old-space-size=96` gives 288 MB on a large machine. So subtract what the flags say, or else V8's default.
 */
const findOldLimitBytes = (process: NodeProcess, wholeLimitBytes: number): number => {
  const flaggedBytes = findFlagBytes(process, "max-old-space-size") ?? Infinity
  // The young generation has the size of three semi-spaces.
  const semiSpaceBytes = findFlagBytes(process, "max-semi-space-size")
  // A package such as dotenv may set `NODE_OPTIONS` after V8 has read it. So ignore a flag that does not fit V8's limit.
  const youngBytes = wholeLimitBytes - flaggedBytes
  // V8 rounds a semi-space up to a power of two.
  const maxYoungBytes = 3 * Math.max(2 * (semiSpaceBytes ?? 0), maxDefaultSemiSpaceBytes)
  const isFlagInEffect = youngBytes >= 0 && youngBytes <= maxYoungBytes
  if (isFlagInEffect) return flaggedBytes
  if (semiSpaceBytes !== undefined) return wholeLimitBytes - 3 * semiSpaceBytes
  const { resourceLimits } = process.getBuiltinModule?.("node:worker_threads") as WorkerThreads
  const youngMegabytesOfThread = resourceLimits?.maxYoungGenerationSizeMb
  if (youngMegabytesOfThread !== undefined) return wholeLimitBytes - youngMegabytesOfThread * megabyte
  // The default share is an upper bound, so it must not push a heap of 2 GB below the size for full caches.
  const floorBytes = wholeLimitBytes >= fullSizeLimitBytes ? fullSizeLimitBytes : 0
  return Math.max(floorBytes, wholeLimitBytes * (1 - defaultYoungShare))
}

export const findHeap = (process: NodeProcess | undefined): Heap => {
  const isOtherRuntime = isWorkerd() || (process?.versions?.["bun"] ?? process?.versions?.["deno"]) !== undefined
  if (process === undefined || isOtherRuntime) return unknownHeap
  try {
    const v8 = process.getBuiltinModule?.("node:v8") as V8 | undefined
    if (v8 === undefined) return unknownHeap
    const limitBytes = findOldLimitBytes(process, v8.getHeapStatistics().heap_size_limit)
    const readFreeBytes = (): number =>
      v8
        .getHeapSpaceStatistics()
        .filter(({ space_name }) => !space_name.startsWith("new_"))
        .reduce((freeBytes, { space_used_size }) => freeBytes - space_used_size, limitBytes)
    return limitBytes > 0 ? { limitBytes, readFreeBytes } : unknownHeap
  } catch {
    // An edge runtime may offer `process` with members that only throw.
    return unknownHeap
  }
}

let cachedHeap: Heap | undefined

/** The heap of this thread. Loads `node:v8` at its first call, and not with the package. */
export const currentHeap = (): Heap =>
  (cachedHeap ??= findHeap((globalThis as { readonly process?: NodeProcess }).process))

/** The limit of a cache: `fullSize` with a heap of 2 GB or more, and in proportion with a smaller one. */
export const scaleToHeap = (fullSize: number, { limitBytes }: Heap = currentHeap()): number =>
  Math.ceil(fullSize * Math.min(1, limitBytes / fullSizeLimitBytes))
