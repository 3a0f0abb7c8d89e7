/**
 * Plays single runs for one sweep, with what they all share.
 */
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { defaultPatience } from "../faults/realTime.ts"
import { type Change, nameOf } from "./change.ts"
import { watchingLines } from "./lines.ts"
import { play, type Played } from "./play.ts"
import { showOptions } from "./report/failure.ts"
import { showError } from "./report/values.ts"
import { warn } from "./report/warn.ts"
import type { Settings } from "./stage.ts"
import type { AnySubject, RaceOptions } from "./types.ts"

export type Manner = Partial<
  Pick<Settings, "awaitsPauses" | "delayMillis" | "hasLines" | "isKnownToHang" | "listsAllPoints" | "ofPlainRun">
>

const usual: Required<Manner> = {
  awaitsPauses: false,
  delayMillis: 0,
  hasLines: false,
  isKnownToHang: false,
  listsAllPoints: false,
  ofPlainRun: { limits: [], ticks: 0 }
}

export class Runner {
  readonly options: RaceOptions
  readonly common: Omit<Settings, keyof Manner | "changes" | "onStray" | "signal">
  /** Describes the first error that nobody has handled. */
  stray: string | undefined
  private readonly subject: AnySubject

  constructor(subject: AnySubject, options: RaceOptions, context: Context.Context<any>) {
    const { patience = defaultPatience, seed = 0, slowBy } = options
    const hasOwnPatience = options.patience !== undefined
    const reachesLimits = hasOwnPatience && slowBy !== undefined
    this.subject = subject
    this.options = options
    this.common = { context, hasOwnPatience, outlasted: new Set(), patience, reachesLimits, seed }
  }

  play(changes: ReadonlyArray<Change>, manner: Manner): Effect.Effect<Played> {
    const onStray = (error: unknown): void => this.noteStray(changes, error)
    const played = Effect.callback<Played>((resume, signal) => {
      const ended = play(this.subject, { ...this.common, ...usual, ...manner, changes, onStray, signal })
        .then(Effect.succeed, Effect.die)
        .then(resume)
      // an interrupted sweep still tears its run down
      return Effect.promise(() => ended)
    })
    return manner.hasLines === true ? watchingLines(played) : played
  }

  /** A property test makes a new subject for each case, so its source identifies the test. */
  warn(text: string, kind: string): void {
    warn(text, [kind, this.subject.actors, this.subject.invariant].join())
  }

  private noteStray(changes: ReadonlyArray<Change>, error: unknown): void {
    if (this.stray !== undefined) return
    const run = showOptions(changes.map(nameOf), this.options)
    this.stray = `in the run { ${run} }, nobody handled: ${showError(error).trim()}`
    const isFatal = process.listenerCount("unhandledRejection") + process.listenerCount("uncaughtException") === 0
    // Node would end before it prints a warning
    if (isFatal) process.stderr.write(`everyRace: ${this.stray}\n`)
    else this.warn(`everyRace: ${this.stray}`, "stray")
  }
}
