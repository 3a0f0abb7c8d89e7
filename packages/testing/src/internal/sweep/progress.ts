/**
 * Shows how far a long sweep has come. The lines go to standard error, because `it.effect` hides Effect's log, and some
 * suites fail at any use of `console`.
 */

/** Fake timers advance `performance.now()`, but leave this clock alone. */
const uptimeMillis = (): number => process.uptime() * 1_000

const intervalMillis = 15_000

const showDuration = (millis: number): string =>
  millis < 90_000 ? `${Math.ceil(millis / 1_000)} s` : `${Math.round(millis / 60_000)} min`

/** The **work** of a run is its expected duration, in any unit. By default, all runs take equally long. */
export class SweepProgress {
  private readonly sweepName: string
  private readonly startedAt = uptimeMillis()
  private shownAt = this.startedAt
  private readonly planned = { runs: 0, work: 0 }
  private readonly done = { runs: 0, work: 0 }

  constructor(sweepName: string) {
    this.sweepName = sweepName
  }

  /** A sweep finds further runs as it goes, so it may call this at any time. */
  planRuns(count: number, totalWork: number = count): void {
    this.planned.runs += count
    this.planned.work += totalWork
  }

  /** Returns a function that a run calls often. It says so if that one run takes long, during which no other line would come. */
  watchRun(runName: string): () => void {
    const runStartedAt = uptimeMillis()
    return () => {
      const now = uptimeMillis()
      if (now - Math.max(runStartedAt, this.shownAt) < intervalMillis) return
      this.shownAt = now
      const state = `${this.done.runs} runs, and has been in the run ${runName} for ${showDuration(now - runStartedAt)}`
      process.stderr.write(`toolscope: ${this.sweepName} has made ${state}\n`)
    }
  }

  recordRun(work = 1): void {
    const { done, planned } = this
    done.runs++
    done.work += work
    const now = uptimeMillis()
    if (now - this.shownAt < intervalMillis) return
    this.shownAt = now
    const millisLeft = ((now - this.startedAt) * (planned.work - done.work)) / done.work
    const state =
      done.runs < planned.runs && millisLeft > 0
        ? `${done.runs} of about ${planned.runs} runs, about ${showDuration(millisLeft)} left`
        : `${done.runs} runs, and the last ones follow`
    process.stderr.write(`toolscope: ${this.sweepName} has made ${state}\n`)
  }
}
