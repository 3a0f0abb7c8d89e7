/**
 * Decides whether a booking must stay because a later request has paid for it.
 *
 * A checkout books a room, and its payment, the final call of its atomic scope, ends in doubt. If that payment turns out
 * not to have happened, the inbox offers to cancel the room. But meanwhile the customer may have retried only the
 * payment. `Contract.once` stores each try of that payment as a claim, in order, so we look at the claims after ours.
 *
 * The names in this file follow that example. The rule holds for any write, and any final call.
 */
import * as Effect from "effect/Effect"
import type { Log, LogError } from "../../Log.ts"
import { readClaimRecords } from "../log/duplicates/claimRecords.ts"
import { surfaceDoubtInInbox } from "../log/inbox/tries.ts"
import { judgeClaims } from "../job/duplicates/claims.ts"
import type { Claim } from "../duplicates/once.ts"
import {
  listOwnEffects,
  type History,
  type UnsettledWrite,
  readHistory,
  type StoredCall,
  storedCallAt,
  type StoredRun
} from "./history.ts"
import {
  listCallsInRun,
  findFinalRun,
  listCalls,
  listCallsBeforeFinal,
  listIdentityMailboxes,
  type Need
} from "./finals.ts"
import { withoutRound } from "../data/rounds.ts"
import { readWhereStored } from "../log/rounds.ts"

/** The request whose payment has not happened. */
interface Checkout {
  readonly session: string
  readonly history: History
  readonly booking: StoredCall
  readonly paymentRun: StoredRun
}

/** Returns `"needed"` if a retry has paid for the booking, and `"undecided"` while a retry runs or is in doubt. */
export const judgeNeedByRetriedFinals = Effect.fnUntraced(function* (
  log: Log,
  session: string,
  history: History,
  booking: UnsettledWrite
): Effect.fn.Return<Need, LogError> {
  // We are asked only about a booking that was not undone because its payment was in doubt. It names that payment's run.
  const paymentRun = booking.keptForFinalRun!
  const checkout: Checkout = { session, history, booking, paymentRun }
  // The payment may consist of several calls under `Contract.once`. The claims of each are in a mailbox of the log.
  const mailboxes = listIdentityMailboxes(listCallsInRun(history, paymentRun))
  const needs = yield* Effect.forEach(mailboxes, (mailbox) => judgeRetries(log, checkout, mailbox))
  if (needs.includes("needed")) return "needed"
  return needs.includes("undecided") ? "undecided" : "unneeded"
})

const judgeRetries = Effect.fnUntraced(function* (
  log: Log,
  checkout: Checkout,
  mailbox: string
): Effect.fn.Return<Need, LogError> {
  const { entries } = yield* readClaimRecords(log, mailbox)
  // A claim's `end` stands in for the outcome of a call whose session was deleted. We skip such claims below, so we give
  // none an `end`, and `judgeClaims` reads each outcome from the session that made the payment.
  const tries = entries.flatMap((entry, number) => ("claim" in entry ? [{ ...entry, number, end: undefined }] : []))
  let need: Need = "unneeded"
  for (const retry of listRetries(checkout, tries)) {
    const { claim } = retry
    const history = isInSessionOf(checkout, claim) ? checkout.history : yield* readHistoryOfRetry(log, claim)
    if (wasSessionDeleted(history, claim)) continue
    // this retry and all later ones pay for that newer booking
    if (hasBookedAgain(checkout, history, claim)) break
    const payment = (yield* judgeClaims(log, [retry]))[0]!
    if (payment.state === "happened") return "needed"
    const doubt = payment.state === "doubt" ? payment.evidence?.doubts[0] : undefined
    // The booking now waits until a person settles that payment, so the inbox must list it, even if it would not otherwise.
    if (doubt !== undefined) yield* Effect.ignore(surfaceDoubtInInbox(log, doubt))
    if (payment.state === "running" || doubt !== undefined) need = "undecided"
  }
  return need
})

/** The tries of the payment that follow the last one of this checkout. */
const listRetries = <Try extends { readonly claim: Claim }>(
  checkout: Checkout,
  tries: ReadonlyArray<Try>
): ReadonlyArray<Try> => {
  const paymentCalls = listCallsInRun(checkout.history, checkout.paymentRun)
  const paymentPlaces = new Set(paymentCalls.map(({ storedRun }) => storedRun.run.opening.place))
  const ourLastIndex = tries.findLastIndex(({ claim }) => isInJobOf(checkout, claim) && paymentPlaces.has(claim.place))
  return ourLastIndex === -1 ? [] : tries.slice(ourLastIndex + 1)
}

/** A session that was deleted and begun again has the same id, so we also compare its random `salt`. */
const isInSessionOf = ({ history, session }: Checkout, claim: Claim): boolean =>
  claim.session === session && claim.salt === history.salt

/** The checkout may belong to a round of a job, and that round may have ended since we read it. */
const isInJobOf = ({ history, session }: Checkout, claim: Claim): boolean =>
  withoutRound(claim.session) === withoutRound(session) && claim.salt === history.salt

const readHistoryOfRetry = (log: Log, retry: Claim): Effect.Effect<History, LogError> =>
  readWhereStored(log, [retry], ([claim]) => readHistory(log, claim!.session))

const wasSessionDeleted = (history: History, claim: Claim): boolean =>
  history.salt !== claim.salt || !history.eventsByPlace.has(claim.place)

/** Whether the request behind a retry has made a booking of its own. `history` is that of the retry's session. */
const hasBookedAgain = ({ booking, paymentRun }: Checkout, history: History, retry: Claim): boolean => {
  const retryCall = storedCallAt(history.at(retry.place), retry.index)
  const finalRunOfRetry = findFinalRun(retryCall)
  if (finalRunOfRetry !== undefined) {
    // the retry ends an atomic scope too, and so pays for any write of that scope
    const earlierCallsInScope = listCallsBeforeFinal(history, finalRunOfRetry)
    return earlierCallsInScope.some((call) => listKeysOfWrites(call).length > 0)
  }
  // Without a scope, only a later write of the booking's tool counts.
  // The opening of a final run lists the writes that its scope had made before it, such as our booking.
  const writesBeforePayment = paymentRun.run.opening.final!.changes
  const ourKeys = new Set(writesBeforePayment.map(({ key }) => key))
  const isNewBooking = (other: StoredCall): boolean =>
    other.call.spec.tool.name === booking.call.spec.tool.name &&
    startTimeOfRun(other) >= startTimeOfRun(booking) &&
    listKeysOfWrites(other).some((key) => !ourKeys.has(key))
  return listCalls(history).some(isNewBooking)
}

const startTimeOfRun = ({ storedRun }: StoredCall): number => {
  const eventsByTick = storedRun.eventsByTick
  return eventsByTick[0]!.time
}

/** The idempotency keys of the call's writes that have happened. */
const listKeysOfWrites = (call: StoredCall): ReadonlyArray<string> =>
  listOwnEffects(call).flatMap(({ key, state }) => (state === "committed" ? [key] : []))
