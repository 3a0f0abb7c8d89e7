/**
 * Runs named checks, and counts their verdicts.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"

export class Verdicts {
  right = 0
  wrong = 0

  /** Without a fault, the check is right. */
  note(title: string, fault?: string | null): void {
    if (fault == null) this.right++
    else this.wrong++
    console.log(fault == null ? `ok   ${title}` : `FAIL ${title}: ${fault}`)
  }

  check<R>(title: string, body: Effect.Effect<unknown, unknown, R>): Effect.Effect<void, never, R> {
    return Effect.map(Effect.exit(Effect.timeout(body, "2 minutes")), (exit) =>
      this.note(title, Exit.isFailure(exit) ? Cause.pretty(exit.cause) : undefined)
    )
  }
}
