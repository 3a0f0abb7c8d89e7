/**
 * Names the run in which nobody has handled an error. Node or the test runner still decides what that means. This is no listener,
 * because both take a listener for a handler.
 */
import { intercept, type Restore } from "../../sweep/watching.ts"
import { callerStorage } from "./caller.ts"

export const watchUnhandledErrors = (): Restore =>
  intercept(process, "emit", (emit, self, args) => {
    const isUnhandledError = args[0] === "unhandledRejection" || args[0] === "uncaughtExceptionMonitor"
    if (isUnhandledError) callerStorage.getStore()?.stage.settings.onUnhandledError(args[1])
    return Reflect.apply(emit, self, args)
  })
