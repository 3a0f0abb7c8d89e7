/**
 * The undos and probes of the zoo. Like all such functions in contracts, they receive only the key and the parameters. They find the attempt in
 * the ledger, which records what the tools really did. Their script waits for `after`, and then ends as `then` says.
 */
import type { Contract } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Ledger from "../../Ledger.ts"
import { type Behaviour, behaviourForAttempt, Broken, toMillis, type Script } from "./behaviour.ts"

const wait = (time: number | string | undefined): Effect.Effect<void> => {
  const millis = toMillis(time)
  return millis === 0 ? Effect.void : Effect.sleep(millis)
}

/** Undoes the effect with this key. From then on, the simulated service refuses any effect with that key. */
export const performUndo = (
  script: Behaviour["undo"],
  key: string,
  writeRecord: Ledger.Writer
): Effect.Effect<void, Broken> =>
  Effect.suspend(() => {
    const { after, then = "end" } = script ?? {}
    writeRecord("undoing", { key })
    const finish = Effect.suspend((): Effect.Effect<void, Broken> => {
      switch (then) {
        case "never":
          return Effect.never
        case "fail":
        case "die": {
          const error = `the undo of ${key} ${then === "fail" ? "failed" : "died"}`
          writeRecord("undoFailed", { key, error })
          return then === "fail" ? Effect.fail(new Broken({ message: error })) : Effect.die(new Error(error))
        }
      }
      writeRecord("undone", { key })
      return Effect.void
    })
    const delayedUndo = Effect.andThen(wait(after), finish)
    // a "deaf" undo succeeds, but cannot be interrupted
    return then === "deaf" ? Effect.uninterruptible(delayedUndo) : delayedUndo
  })

/** Answers whether the effect with this key has happened. */
export const answerProbe = (script: Behaviour["probe"], key: string): Effect.Effect<boolean, Broken> => {
  const { after, then = "tell" } = script ?? {}
  const answer = Effect.suspend((): Effect.Effect<boolean, Broken> => {
    switch (then) {
      // tell the truth: the effect has happened and was not undone
      case "tell":
        return Effect.succeed(Ledger.world(Ledger.current().records).holds.has(key))
      case "yes":
      case "no":
        return Effect.succeed(then === "yes")
      case "fail":
        return Effect.fail(new Broken({ message: `the probe of ${key} failed` }))
      case "die":
        return Effect.die(new Error(`the probe of ${key} died`))
      case "never":
        return Effect.never
    }
  })
  return Effect.andThen(wait(after), answer)
}

/** The last record with this key, which names the last attempt that used it. */
const findLastRecord = (key: string): Ledger.Record | undefined =>
  Ledger.current().records.findLast((record) => record.key === key)

/** The undo for contracts. The parameters of the call define how it ends. */
export const compensate: Contract.Compensate = ({ key, params }) =>
  Effect.suspend(() => {
    const { attempt = 1, call = "unknown", run = "unknown" } = findLastRecord(key) ?? {}
    const writeRecord = Ledger.writerFor({ runId: run, call, attempt, idempotencyKey: key })
    return performUndo(behaviourForAttempt(params as Script, attempt).undo, key, writeRecord)
  })

/** The probe for contracts. The parameters of the call define its answer. Default: the truth. */
export const probe: Contract.Probe = ({ key, params }) =>
  Effect.suspend(() => answerProbe(behaviourForAttempt(params as Script, findLastRecord(key)?.attempt ?? 1).probe, key))
