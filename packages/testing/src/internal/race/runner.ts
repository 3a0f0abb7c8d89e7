/**
 * Starts the single runs of one sweep, and keeps the settings that they share.
 */
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { defaultPatienceMillis } from "../faults/realTime.ts"
import { type Change, formatChange } from "./change.ts"
import { watchingLines } from "./lines.ts"
import { playRun, type RunResult } from "./play.ts"
import { showOptions } from "./report/failure.ts"
import { showError } from "./report/values.ts"
import { warn } from "./report/warn.ts"
import type { Settings } from "./stage.ts"
import type { AnySubject, RaceOptions } from "./types.ts"

export type RunOptions = Partial<
  Pick<Settings, "awaitsPauses" | "delayMillis" | "tracksLines" | "isKnownToHang" | "listsAllPoints" | "plainRunWaits">
>

const defaultRunOptions: Required<RunOptions> = {
  awaitsPauses: false,
  delayMillis: 0,
  tracksLines: false,
  isKnownToHang: false,
  listsAllPoints: false,
  plainRunWaits: { timers: [], intervalFirings: 0 }
}

export class Runner {
  readonly options: RaceOptions
  readonly sharedSettings: Omit<Settings, keyof RunOptions | "changes" | "onUnhandledError" | "signal">
  /** Describes the first error that nobody has handled. */
  unhandledError: string | undefined
  private readonly subject: AnySubject

  constructor(subject: AnySubject, options: RaceOptions, context: Context.Context<any>) {
    const { patience = defaultPatienceMillis, seed = 0, slowBy } = options
    const hasExplicitPatience = options.patience !== undefined
    const awaitsLongTimers = hasExplicitPatience && slowBy !== undefined
    this.subject = subject
    this.options = options
    this.sharedSettings = {
      context,
      hasExplicitPatience,
      outlastedKeys: new Set(),
      patience,
      awaitsLongTimers,
      seed
    }
  }

  play(changes: ReadonlyArray<Change>, runOptions: RunOptions): Effect.Effect<RunResult> {
    const onUnhandledError = (error: unknown): void => this.reportUnhandledError(changes, error)
    const runEffect = Effect.callback<RunResult>((resume, signal) => {
      const ended = playRun(this.subject, {
        ...this.sharedSettings,
        ...defaultRunOptions,
        ...runOptions,
        changes,
        onUnhandledError,
        signal
      })
        .then(Effect.succeed, Effect.die)
        .then(resume)
      // an interrupted sweep still tears its run down
      return Effect.promise(() => ended)
    })
    return runOptions.tracksLines === true ? watchingLines(runEffect) : runEffect
  }

  /** A property test makes a new subject for each case, so its source identifies the test. */
  warn(text: string, kind: string): void {
    warn(text, [kind, this.subject.actors, this.subject.invariant].join())
  }

  private reportUnhandledError(changes: ReadonlyArray<Change>, error: unknown): void {
    if (this.unhandledError !== undefined) return
    const run = showOptions(changes.map(formatChange), this.options)
    this.unhandledError = `in the run { ${run} }, nobody handled: ${showError(error).trim()}`
    const isFatal = process.listenerCount("unhandledRejection") + process.listenerCount("uncaughtException") === 0
    // Node would end before it prints a warning
    if (isFatal) process.stderr.write(`everyRace: ${this.unhandledError}\n`)
    else this.warn(`everyRace: ${this.unhandledError}`, "stray")
  }
}
