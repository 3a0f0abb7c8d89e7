/**
 * Retells a snapshot as events, so that the tree on the terminal and an early report show what happened before it.
 */
import type { Contract, Journal, Snapshot } from "@toolscope/core"
import * as Struct from "effect/Struct"

export const eventsOf = (
  { fanout, questions, runId, settings, takenAt }: Snapshot.Snapshot,
  contracts: { readonly [tool: string]: Contract.Data }
): ReadonlyArray<Journal.Event> => {
  const limits = { timeout: Infinity, ...Struct.pick(settings, ["drain", "undo", "concurrency", "timeout"]) }
  const asked = questions.flatMap(({ id, state, ...question }) =>
    state === "open" ? [{ ...question, type: "question.asked", question: id, attempt: 0, time: question.askedAt }] : []
  )
  return [
    { type: "fanout.opened", plan: fanout.plan, contracts, limits },
    ...fanout.calls.flatMap(ofCall),
    ...asked
  ].map(
    (event) =>
      ({ toolscope: 1, session: runId, run: runId, epoch: 1, seq: 0, time: takenAt, ...event }) as Journal.Event
  )
}

const ofCall = ({ attempts: attempt, effects, end, id: call, settledAt, startedAt }: Snapshot.Call): Array<object> => {
  if (attempt === 0) return []
  const result = end === undefined || end.end === "refused" ? "stopped" : end.end
  const settled = { type: "call.settled", call, outcome: "Succeeded", verdict: "succeeded", time: settledAt }
  return [
    { type: "attempt.started", call, attempt, key: effects[0]?.key ?? "", time: startedAt },
    ...effects.flatMap(({ error, key, state }) =>
      state === "absent" ? [] : [{ type: `effect.${state}`, call, key, error }]
    ),
    { type: "attempt.ended", call, attempt, result },
    ...(result === "success" && settledAt !== undefined ? [settled] : [])
  ]
}
