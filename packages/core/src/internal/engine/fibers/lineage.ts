/**
 * Relates the fibers that we start to the fiber that asked for them, as `Effect.all` does.
 *
 * - **A parent in name only.** A supervisor is told of the parent, and of the fibers that it waits for. A `forkChild` would let a call that was
 *   left behind hold its caller.
 * - **No interruptor**, because users' tests compare a handler's Exit with `Exit.interrupt()`.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import { supervisorKey } from "../../data/effectPrivate.ts"

type AnyFiber = Fiber.Fiber<unknown, unknown>
type Supervisor = NonNullable<AnyFiber["cache"]["supervisor"]>

export class Lineage {
  /** Both are present only under a supervisor. */
  readonly blockedOn: Set<AnyFiber> | undefined
  private readonly supervisor: Supervisor | undefined

  constructor(parent: AnyFiber) {
    const { supervisor } = parent.cache
    if (supervisor === undefined) return
    const running = (this.blockedOn = new Set())
    this.supervisor = {
      onStart: (fiber) => {
        // the fiber keeps this supervisor, while its code and its children get the application's own
        fiber.setContext(Context.addUnsafe(fiber.context, supervisorKey, supervisor))
        running.add(fiber)
        supervisor.onStart(fiber, parent)
      },
      onEnd: (fiber, exit) => {
        supervisor.onEnd(fiber, exit)
        running.delete(fiber)
      },
      onBlock: (fiber, blockedOn) => supervisor.onBlock(fiber, blockedOn),
      onUnblock: (fiber) => supervisor.onUnblock(fiber)
    }
  }

  fork<A, E, R>(
    effect: Effect.Effect<A, E, R>,
    services: Context.Context<R>,
    options?: Effect.RunOptions
  ): Fiber.Fiber<A, E> {
    if (this.supervisor === undefined) return Effect.runForkWith(services)(effect, options)
    return Effect.runForkWith(Context.addUnsafe(services, supervisorKey, this.supervisor))(effect, options)
  }
}
