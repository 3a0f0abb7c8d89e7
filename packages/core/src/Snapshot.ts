/**
 * A **snapshot** is the state of a suspended fan-out that has no log, as plain JSON. `Fanout.resume` continues it, here
 * or in another process.
 *
 * A snapshot holds parameters, results and answers, including secrets. With a {@link Key} it is signed, but not encrypted.
 *
 * @deprecated Store the run in a log: see `Session.run`. A log also survives a crash, and continues child runs.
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
