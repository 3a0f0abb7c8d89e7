/**
 * A **snapshot** is the state of a suspended fan-out that has no log, as plain JSON. `Fanout.resume` continues it, here
 * or in another process.
 *
 * A snapshot holds parameters, results and answers, including secrets. With a {@link Key} it is signed, but not encrypted.
 *
 * A handler that waits for an answer runs again from its top. Without a log, its child runs would run again too. So
 * these snapshots fail with `BadSnapshot` and the reason, before they are claimed and before anything runs:
 *
 * - a call is suspended **inside a child run**, such as a sub-agent that waits for an approval;
 * - a call that waits has **made writes in a child run**. Child runs that only read simply run again.
 *
 * Finish such a run with the old release before you upgrade; `Snapshot.obstaclesOf` finds them. This release takes a
 * snapshot of every suspended run without a log, and also refuses to resume one if:
 *
 * - a result, or the value of a commit of a call that waits, is not JSON (a date without a schema returns as text);
 * - a write may still have to be undone, but its call was left behind, or its undo is not in its own contract;
 * - the run was suspended inside `Fanout.atomic`;
 * - you resume it under `Session.run`.
 *
 * If the old release's `approval` was a function, pass it again when you resume: its snapshot does not say which calls have yet to ask.
 * Read `snapshot` and `state` by name, because JSON and a spread leave them out.
 *
 * @deprecated Store the run in a log: see `Session.run`. A log also survives a crash, and continues child runs.
 * @category Deprecated
 * @since 0.1.0
 */
export { type Claim, Claims, verify } from "./internal/legacy/accept.ts"
export { decode } from "./internal/legacy/decode.ts"
export {
  AlreadyClaimed,
  BadSignature,
  BadSnapshot,
  OtherPlan,
  type Reason,
  SnapshotError
} from "./internal/legacy/errors.ts"
export { type Call, type Fanout, Json, type Snapshot } from "./internal/legacy/format.ts"
export { obstaclesOf } from "./internal/legacy/obstacles.ts"
export { Key, sign } from "./internal/legacy/sign.ts"
export { suspensionOf } from "./internal/legacy/suspensionOf.ts"
