/**
 * The sweep of deploys, which the module `Sweep` exports. It is a sweep of faults whose second process runs other code.
 */
import type { Log } from "@toolscope/core"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import { checkDeployArguments } from "./checks.ts"
import type { FaultError } from "./error.ts"
import type { FaultSubject, SweptProgram } from "./everyFault.ts"
import { searchFaults } from "./search.ts"
import type { Store } from "./storage.ts"
import type { FaultOptions, FaultsSwept } from "./types.ts"

/**
 * One version of a `Program`. Its layer has its services, but no `Runner`, which the sweep provides.
 *
 * @since 0.14.0
 */
export interface Release<I, A, E, R, Runner> {
  readonly program: SweptProgram<I, A, E, Runner>
  /** Only the old release starts the job, so the new one's input is not used. */
  readonly input: NoInfer<I>
  readonly layer: Layer.Layer<never, unknown, R>
}

/**
 * The test that {@link everyDeploy} runs. Its other fields are those of `everyFault`.
 *
 * @since 0.14.0
 */
export interface DeploySubject<World, Old, New, A, E, RW = never, RI = never> extends Pick<
  FaultSubject<World, A, E, never, never, never, RW, RI>,
  "answer" | "invariant" | "setup" | "signals"
> {
  /** The code that runs today. It starts the job. */
  readonly from: (world: World, log: Store) => Old
  /** The code that you are about to deploy. */
  readonly to: (world: World, log: Store) => New
}

/**
 * Tests that your new code can continue the jobs of your old code. `from` and `to` each return a `Program`, an input
 * and the Program's layer, without a runner.
 *
 * ```typescript
 * const sweep = Sweep.everyDeploy({
 *   setup: Effect.void,
 *   from: () => ({ program: Order, input: 7, layer: OldOrderLive }),
 *   to: () => ({ program: Order, input: 7, layer: NewOrderLive }),
 *   invariant: (_, exit) => exit._tag === "Success"
 * })
 * ```
 *
 * The sweep runs the job once with `from` alone, and then once for each of its waits and twice for each write. At that
 * point the runner shuts down, and the next runner continues the job with `to`. Nothing else goes wrong in these runs,
 * so the invariant can demand success.
 *
 * ## Failures and limits
 *
 * Fails with a {@link FaultError} at the first run in which the new code diverges, dies, cannot read what is stored,
 * asks an answered question in other words, or breaks the invariant. The report names the call or the parameter that
 * differs.
 *
 * The sweep follows only the path that `input`, `answer` and `signals` choose, so sweep each path on which your jobs
 * wait.
 *
 * @category Sweeps
 * @since 0.14.0
 */
export const everyDeploy = <World, OldI, OldA, OldE, OldR, I, A, E, R, Runner, RW = never, RI = never>(
  subject: DeploySubject<
    World,
    Release<OldI, OldA, OldE, OldR, Runner>,
    Release<I, A, E, R, Runner>,
    NoInfer<OldA | A>,
    NoInfer<OldE | E>,
    RW,
    RI
  >,
  options: Pick<FaultOptions, "only" | "patience" | "seed" | "traces"> = {}
): Effect.Effect<FaultsSwept, FaultError, Exclude<Exclude<OldR | R, Log.Current | Runner> | RW | RI, Scope.Scope>> =>
  Effect.andThen(checkDeployArguments(subject, options), () => {
    const { from, to, ...rest } = subject
    const start = (world: World, log: Store) => Effect.sync(() => from(world, log))
    const startNewCode = (world: World, log: Store) => Effect.sync(() => to(world, log))
    return searchFaults({ ...rest, start, startNewCode }, options)
  })
