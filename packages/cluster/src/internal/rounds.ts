/**
 * The runner's part of `Program.again`. A subscription takes one event, and returns `Program.again(count + 1)`. The runner
 * then moves the history of that round aside, and runs the code again with the new count and an empty log.
 *
 * The core's `job/rounds.ts` has the rules.
 */
import { inboxMailboxOf } from "@toolscope/core/internal/shared/inbox"
import * as Rounds from "@toolscope/core/internal/shared/rounds"
import { describeErrorForEntry, findReplayableJob, statusIn } from "@toolscope/core/internal/shared/runners"
import type { LogError } from "@toolscope/core/Log"
import { findRunnerRows, type JobRun } from "@toolscope/durable/internal/shared/runners"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { Runner } from "../Runner.ts"
import type { Definition } from "./definition.ts"
import { findAdoptedInput, readJob, storeAdoptedInput, type StoredJob } from "./storedJob.ts"

/**
 * The result of `Program.again`.
 *
 * @since 0.15.0
 */
export class Again<out I> {
  readonly _tag = "toolscope/Again"
  readonly input: I

  constructor(input: I) {
    this.input = input
  }
}

/** The result of a run whose round has ended, and has yet to be moved. */
export class EndedRound {
  /** As text. */
  readonly nextInput: string
  readonly onMoved: (pastRound: string) => void

  constructor(nextInput: string, onMoved: EndedRound["onMoved"]) {
    this.nextInput = nextInput
    this.onMoved = onMoved
  }
}

interface Code<I, A, E> extends Definition<I, A, E> {
  readonly code: (input: I, id: string) => Effect.Effect<A | Again<I>, E>
}

/** An input that breaks its schema is a defect of the job, which reaches a person. */
const makeInputCodec = <I, A, E>(runner: Runner["Service"], { messages }: Definition<I, A, E>, id: string) => ({
  encode: (input: I): Effect.Effect<string> =>
    Effect.catchDefect(Effect.provideService(messages.request.encode(id, input), Runner, runner), (cause) => {
      const why = `the input for Program.again does not fit the schema input: ${describeErrorForEntry(cause)}`
      return Effect.die(new Error(why, { cause }))
    }),
  decode: (text: string): Effect.Effect<I> =>
    Effect.catch(Effect.provideService(messages.request.decode(id, text), Runner, runner), (cause) => {
      const why = `the input of its present round no longer fits the schema input, so fix that schema, or pass a new input to adopt: ${cause.message}`
      return Effect.die(new Error(why, { cause }))
    })
})

/** Runs the code inside its job, with the input of the present round. `job` was read before that run. */
export const runRound = <I, A, E>(
  runner: Runner["Service"],
  program: Code<I, A, E>,
  job: StoredJob,
  firstInput: I
): Effect.Effect<A | EndedRound, E> => {
  const endOrContinue = (nextInput: string): Effect.Effect<A | EndedRound, E> => {
    // the log of a sweep is in memory, and keeps all rounds in one history
    if (findRunnerRows(runner.log) === undefined) return runWithText(nextInput)
    return Effect.withFiber((fiber) =>
      findReplayableJob(fiber)!.lifecycle.hasStopBegun
        ? stopInNextRound(nextInput)
        : Effect.map(Rounds.endRound, (onMoved) => new EndedRound(nextInput, onMoved))
    )
  }
  // The code has returned just before a stop could interrupt it, so its finalizers know nothing of that stop. Enter the
  // code again in this history, where the stop ends it at its first call.
  const stopInNextRound = (text: string): Effect.Effect<never, E> =>
    Effect.flatMap(makeInputCodec(runner, program, job.id).decode(text), (input) =>
      Effect.andThen(program.code(input, job.id), Effect.interrupt)
    )
  const run = (input: I): Effect.Effect<A | EndedRound, E> =>
    Effect.flatMap(program.code(input, job.id), (value) =>
      value instanceof Again
        ? Effect.flatMap(makeInputCodec(runner, program, job.id).encode(value.input), endOrContinue)
        : Effect.succeed(value)
    )
  const runWithText = (text: string) => Effect.flatMap(makeInputCodec(runner, program, job.id).decode(text), run)
  return Effect.flatMap(Rounds.currentRound, (round) =>
    round === undefined ? run(firstInput) : runWithText(findAdoptedInput(job, round.number) ?? round.input)
  )
}

/** Call this once the run has returned. If a stop has ended the job meanwhile, nothing moves, and the next run says so. */
export const beginNextRound = Effect.fnUntraced(function* (
  run: JobRun,
  { nextInput, onMoved }: EndedRound
): Effect.fn.Return<void, LogError, Runner> {
  const { log } = yield* Runner
  const [job, inboxRecords] = yield* Effect.zip(readJob(log, run.session), log.mail(inboxMailboxOf(run.session)), {
    concurrent: true
  })
  const isDeleted = job.ticks.length === 0
  if (isDeleted || statusIn(job.ticks) === "interrupted") return
  const change = Rounds.planRoundChange({ ...job, inboxRecords }, nextInput, yield* Clock.currentTimeMillis)
  yield* findRunnerRows(log)!.changeRound(change, run.token!)
  onMoved(change.pastRound)
})

/** `adopt` replaces the input of a later round only if it cannot be read. Otherwise the job would lose its state. */
export const adoptInputOfRound = Effect.fnUntraced(function* <I, A, E>(
  { messages }: Definition<I, A, E>,
  job: StoredJob,
  input: string
): Effect.fn.Return<void, LogError, Runner> {
  const round = job.ticks[0]?.round
  if (round === undefined) return
  const isReadable = yield* Effect.isSuccess(
    messages.request.decode(job.id, findAdoptedInput(job, round.number) ?? round.input)
  )
  if (!isReadable) yield* storeAdoptedInput((yield* Runner).log, job.id, round.number, input)
})
