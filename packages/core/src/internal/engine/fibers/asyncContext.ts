/**
 * A tick runs in the asynchronous context of whichever code has woken the engine, such as an approver's request or
 * another tenant's call. So each run remembers the context of its owner, and starts the application's code in it.
 */

export type InContext = <A>(run: () => A) => A

interface Hooks {
  readonly AsyncResource?: new (type: string) => { readonly runInAsyncScope: InContext }
}

const findHooks = (): Hooks | undefined => {
  const { process } = globalThis as { readonly process?: { readonly getBuiltinModule?: (id: string) => unknown } }
  return process?.getBuiltinModule?.("node:async_hooks") as Hooks | undefined
}

/** Absent in browsers, which have no such contexts. */
const AsyncResource = findHooks()?.AsyncResource

export const captureAsyncContext = (): InContext => {
  if (AsyncResource === undefined) return (run) => run()
  const resource = new AsyncResource("toolscope")
  return (run) => {
    let hasEntered = false as boolean
    try {
      return resource.runInAsyncScope(() => {
        hasEntered = true
        return run()
      })
    } catch (error) {
      if (hasEntered) throw error
      // an edge worker refuses to enter the context of a request that has ended, so run without it
      return run()
    }
  }
}
