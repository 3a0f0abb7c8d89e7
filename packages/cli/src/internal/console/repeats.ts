/**
 * Finds out whether `Contract.once` will keep a call from running, before somebody approves it.
 *
 * The log does not say which parameters make an identity. So we look for the claims of each one and of each pair, and believe
 * one only if no other parameters of the earlier call could have made it.
 */
import type { Inbox, Log } from "@toolscope/core"
import { describeIdentity, findIdentityMailbox, type Identity } from "@toolscope/core/internal/shared/inbox"
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"

const maxParameters = 8

interface Candidate {
  readonly names: string
  readonly mailbox: string
}

const listCandidates = (tool: string, params: unknown): Effect.Effect<ReadonlyArray<Candidate>> => {
  const fields = Object.entries(Predicate.isObject(params) ? params : {})
    .filter(([, value]) => typeof value === "string" || typeof value === "number")
    .sort(([a], [b]) => a.localeCompare(b))
  const choices =
    fields.length > maxParameters
      ? []
      : fields.flatMap((one, i) => [[one], ...fields.slice(i + 1).map((other) => [one, other])])
  const toCandidate = (choice: typeof fields) =>
    Effect.match(findIdentityMailbox(tool, Object.fromEntries(choice)), {
      onSuccess: (mailbox) => [{ names: JSON.stringify(choice.map(([name]) => name)), mailbox }],
      onFailure: () => []
    })
  return Effect.map(Effect.forEach(choices, toCandidate), (found) => found.flat())
}

export const findBlockingIdentity = Effect.fnUntraced(function* (
  log: Log.Log,
  { params, tool }: Inbox.Entry
): Effect.fn.Return<Identity | undefined, Log.LogError> {
  for (const { mailbox, names } of yield* listCandidates(tool, params)) {
    const identity = yield* describeIdentity(log, mailbox)
    if (identity.state !== "happened") continue
    const sources = (yield* listCandidates(tool, identity.holders[0]?.call?.params)).filter(
      (one) => one.mailbox === mailbox
    )
    if (sources.length === 1 && sources[0]!.names === names) return identity
  }
  return undefined
})
