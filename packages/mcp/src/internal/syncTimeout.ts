/**
 * Limits the time of synchronous work that may take forever, such as foreign schemas and patterns. The work blocks the event loop until the engine
 * interrupts it, and may then leave its own state half changed.
 */
import { type Context, createContext, Script } from "node:vm"

const script = new Script("work()")
let context: (Context & { work?: (() => unknown) | undefined }) | undefined

const once = <A>(millis: number, work: () => A): A | undefined => {
  context ??= createContext({})
  context.work = work
  try {
    return script.runInContext(context, { timeout: millis }) as A
  } catch (error) {
    if ((error as { readonly code?: unknown }).code === "ERR_SCRIPT_EXECUTION_TIMEOUT") return undefined
    throw error
  } finally {
    context.work = undefined
  }
}

const cpuMillis = (): number => {
  const { system, user } = (process as Partial<typeof process>).threadCpuUsage?.() ?? process.cpuUsage()
  return (system + user) / 1_000
}

const maxStarts = 3

/**
 * Returns `undefined` if the work takes longer than this. Throws what the work throws. The engine's limit also runs while the process stands
 * still, so work that has hardly had the processor starts again.
 */
export const within = <A>(millis: number, work: () => A): A | undefined => {
  const began = cpuMillis()
  for (let starts = 1; ; starts++) {
    const result = once(millis, work)
    if (result !== undefined || starts === maxStarts || cpuMillis() - began > millis / 4) return result
  }
}
