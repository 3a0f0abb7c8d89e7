/** Lets an agent follow and stop the calls of its turn. All runs inside that turn inherit the hooks. */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"

export interface OpenRun {
  /** Asks for the stop at once. The Effect waits until it is stored. `runId` names a child run. */
  readonly stopCall: (path: string, reason: string, runId?: string) => Effect.Effect<boolean>
}

export interface BegunAttempt {
  readonly run: string
  readonly call: string
  readonly attempt: number
}

export interface CallHooks {
  /** Called before any call of the run starts. */
  readonly onOpen?: (run: OpenRun) => void
  /** Called when the tool's own code begins, behind all its guards. */
  readonly onBegin?: (attempt: BegunAttempt) => void
  /** The name by which other processes know a call of an outermost run. Several calls may share one. */
  readonly nameCall?: (path: string) => string | undefined
}

export const CallHooks: Context.Reference<CallHooks | undefined> = Context.Reference<CallHooks | undefined>(
  "@toolscope/core/CallHooks",
  { defaultValue: () => undefined }
)
