/**
 * With `closingAnswer`, an agent reserves one call of its budget for that answer, so that neither its tools nor other
 * agents spend it.
 *
 * A replay may see other amounts than the first run. So this changes only the request to the model, and neither the
 * conversation nor how an answer is read.
 *
 * The `account` of a session counts the calls that its budget still allows. A call that is *set aside* cannot be spent.
 */
import type { Session } from "@toolscope/core"
import { accountOf } from "@toolscope/core/internal/shared/sessionAccess"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"

/** A turn with calls needs the model, a tool, and the model again. */
const budgetCallsPerTurn = 3

export const budgetNote =
  "Your budget allows no more calls. Answer now with what you have, and do not hide what remains undone."

/** Call the result just before each call of the model. It says whether the model must answer now. */
export const reserveClosingCall = Effect.fnUntraced(function* (
  session: Session.Session
): Effect.fn.Return<() => boolean, never, Scope.Scope> {
  const account = accountOf(session)
  let isReserved = false
  const release = (): void => {
    if (isReserved) account?.setCallsAside(-1)
    isReserved = false
  }
  yield* Effect.addFinalizer(() => Effect.sync(release))
  return () => {
    release()
    // the budget's unit `cohorts` counts the fan-outs of the session, and each request to the model is one
    const { limit = Infinity, used = 0 } = session.usage()["cohorts"] ?? {}
    const callsLeft = Math.min(account?.callsLeft ?? Infinity, limit - used)
    isReserved = callsLeft > 1
    if (isReserved) account?.setCallsAside(1)
    return callsLeft < budgetCallsPerTurn
  }
})
