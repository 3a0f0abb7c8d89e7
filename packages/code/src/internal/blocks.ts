/**
 * The `atomic` blocks of one program. Each is a `Fanout.atomic` whose effect only waits to be told how the block ends. The host's
 * one loop starts the block's calls with that effect's services, so all calls of a program are numbered in one order.
 */
import { Fanout, type Format } from "@toolscope/core"
import type * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type { Scope } from "effect/Scope"

export type Undone = ReadonlyArray<Pick<Format.EffectReport, "key" | "state">>

interface Block {
  readonly services: Context.Context<Scope>
  /** Fails to undo the block. */
  readonly end: Deferred.Deferred<void, void>
  readonly fiber: Fiber.Fiber<Undone>
}

export class Blocks {
  /** The open blocks. An outer one comes before those inside it. */
  private readonly open = new Map<number, Block>()

  /** Runs an effect inside a block. Block 0 is the program itself. */
  within<A>(id: number, effect: Effect.Effect<A, never, Scope>): Effect.Effect<A, never, Scope> {
    const block = this.open.get(id)
    return block === undefined ? effect : Effect.provideContext(effect, block.services)
  }

  begin(id: number, outer: number): Effect.Effect<void, never, Scope> {
    return Effect.gen({ self: this }, function* () {
      const end = Deferred.makeUnsafe<void, void>()
      const entered = Deferred.makeUnsafe<Block["services"]>()
      const inside = Effect.flatMap(Effect.context<Scope>(), (services) =>
        Effect.andThen(Deferred.succeed(entered, services), Deferred.await(end))
      )
      const scope = Effect.match(Fanout.atomic(inside), {
        onSuccess: (): Undone => [],
        onFailure: ({ remaining, undone }) => [...undone, ...remaining].map(({ key, state }) => ({ key, state }))
      })
      const fiber = yield* this.within(outer, Effect.forkScoped(scope, { startImmediately: true }))
      this.open.set(id, { end, fiber, services: yield* Deferred.await(entered) })
    })
  }

  /** Tells a block to end. The effect that it returns waits for the undo, and gives what became of each write. */
  end(id: number, isKept: boolean): Effect.Effect<Undone> {
    const block = this.open.get(id)
    if (block === undefined) return Effect.succeed([])
    this.open.delete(id)
    Deferred.doneUnsafe(block.end, isKept ? Effect.void : Effect.fail(undefined))
    return Fiber.join(block.fiber)
  }

  /** The ids of the open blocks, innermost first. */
  get ids(): ReadonlyArray<number> {
    return [...this.open.keys()].reverse()
  }
}
