import type * as Duration from "effect/Duration"
import type * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"

/**
 * The test that {@link everyRace} runs.
 *
 * @since 0.8.0
 */
export interface RaceSubject<
  Env,
  Actors extends Readonly<Record<string, Effect.Effect<unknown, unknown, any>>>,
  SR = never,
  IR = never
> {
  /** Makes all state of one run. Never disturbed. Its scope closes after the invariant. */
  readonly setup: Effect.Effect<Env, unknown, SR>
  /** The callers, by name. They start together, each in its own fiber and scope. One is enough, if it makes parallel calls. */
  readonly actors: (env: Env) => Actors
  /**
   * Fails, throws, rejects or returns `false` if the state is wrong. Runs when all actors have ended, and delayed work has landed.
   * An actor that fails does not fail the sweep, so check its exit here. `interrupted` names the actor that the sweep has interrupted, if any.
   */
  readonly invariant: (
    env: Env,
    exits: { readonly [Name in keyof Actors]: Exit.Exit<Effect.Success<Actors[Name]>, Effect.Error<Actors[Name]>> },
    run: { readonly interrupted: ReadonlyArray<keyof Actors> }
  ) => Effect.Effect<unknown, unknown, IR> | PromiseLike<unknown> | boolean | void
}

export type AnySubject = RaceSubject<any, any, any, any>

/**
 * @since 0.8.0
 */
export interface RaceOptions {
  /**
   * Repeats one run: copy it from the report. `[]` is the plain run, which also precedes any other, to measure it.
   * The numbers of steps last until your code, Toolscope or Effect changes.
   */
  readonly only?: ReadonlyArray<string>
  /**
   * The longest delay. Default: just longer than the plain run, so that everything else can overtake. With tools that is at most 1.5
   * seconds, which leaves no call behind. Without tools, the default also tries a minute, to reach the program's timeouts.
   */
  readonly slowBy?: Duration.Input
  /**
   * The places of pauses, stops and late starts. `"own"`: at waits, both ends of each call and each `yield*` of your code, with pauses at
   * the first 30 steps of each handler. `"all"`: at every step, also inside libraries. Default: `"own"` if the plain run calls a tool.
   * Each step costs a few runs, so choose `"own"` too if a sweep on real input and output takes too long.
   */
  readonly steps?: "own" | "all"
  /** The seed of Effect's `Random` in every run. Default 0. */
  readonly seed?: string | number
  /**
   * The most real milliseconds that the clock waits for real work. A run that is silent for so long counts as hung. Default 3,000, but
   * only 100 before a timeout overtakes a promise outside any tool whose work the sweep cannot see, such as that of a worker thread.
   */
  readonly patience?: number
}

/**
 * The result of a sweep that has found no race.
 *
 * @since 0.8.0
 */
export interface RacesSwept {
  /** The number of runs, including the plain one. */
  readonly runs: number
  /** Says what the sweep has tried, and what it could not see. */
  readonly summary: string
}
