/**
 * The format of a snapshot. All its keys are stored. Commit 7669f81 is the oldest version whose snapshots still open. Fields
 * that it did not write are optional, so its snapshots are read unchanged.
 */
import * as Schema from "effect/Schema"
import * as Contract from "../../Contract.ts"
import { Json as QuestionJson } from "../../Question.ts"

const Amounts = Schema.Record(Schema.String, Schema.Number)
/** A stored error. `of` says how it was encoded. */
const Failure = Schema.Union([
  Schema.Struct({ of: Schema.Literal("tool"), error: Schema.Json }),
  Schema.Struct({ of: Schema.Literal("json"), error: Schema.Json }),
  Schema.Struct({
    of: Schema.Literal("toolscope"),
    tag: Schema.String,
    fields: Schema.Record(Schema.String, Schema.Json)
  }),
  Schema.Struct({ of: Schema.Literal("other"), tag: Schema.String, message: Schema.String }),
  // an error as the log stores it
  Schema.Struct({ of: Schema.Literal("log"), error: Schema.Json })
])
/** How the last attempt of a call ended. */
const End = Schema.Union([
  Schema.Struct({ end: Schema.Literal("success"), json: Schema.optionalKey(Schema.Json) }),
  Schema.Struct({
    end: Schema.Literals(["failure", "malformed", "noAnswer", "notReached", "refused"]),
    error: Schema.optionalKey(Failure)
  })
])
const Stop = Schema.Struct({ source: Schema.String, call: Schema.optionalKey(Schema.String), reason: Schema.String })
const EffectJson = Schema.Struct({
  ordinal: Schema.Int,
  key: Schema.String,
  state: Schema.Literals(["absent", "committed", "compensated", "compensationFailed", "unknown"]),
  /** The position of the effect among all effects of the run. */
  order: Schema.Int,
  /** Whether the effect's value is known. Without `value`, it is `undefined`. */
  answered: Schema.Boolean,
  value: Schema.optionalKey(Schema.Json),
  error: Schema.optionalKey(Schema.String),
  /** Whether the contract can undo the effect. */
  undo: Schema.Boolean,
  /** Whether a child run made the effect. */
  adopted: Schema.Boolean
})
const Reply = Schema.Struct({
  ordinal: Schema.Int,
  prompt: Schema.String,
  answer: Schema.optionalKey(Schema.Json),
  denied: Schema.optionalKey(
    Schema.Struct({
      by: Schema.optionalKey(Schema.String),
      reason: Schema.optionalKey(Schema.String),
      expired: Schema.Boolean
    })
  )
})
const CallJson = Schema.Struct({
  id: Schema.String,
  contract: Contract.Data,
  attempts: Schema.Int,
  retries: Schema.Int,
  /** `idle`: neither ended nor waiting for a person. `over`: ended, but its outcome is not final yet. */
  state: Schema.Literals(["idle", "waiting", "over", "settled"]),
  approved: Schema.Boolean,
  /** The prompt of an approval that the call needs, but has not asked for yet. */
  approvalPrompt: Schema.optionalKey(Schema.String),
  /** The parameters with which a person approved the call, if they differ from those of the plan. */
  edit: Schema.optionalKey(
    Schema.Struct({
      json: Schema.Json,
      shown: Schema.optionalKey(Schema.Json),
      cost: Amounts,
      resource: Schema.optionalKey(Schema.String),
      hasLimit: Schema.optionalKey(Schema.Literal(true))
    })
  ),
  end: Schema.optionalKey(End),
  lastError: Schema.optionalKey(Failure),
  stoppedBy: Schema.optionalKey(Stop),
  // the limit of a budget that kept an attempt from starting
  shortage: Schema.optionalKey(
    Schema.Struct({ name: Schema.String, limit: Schema.Number, used: Schema.Number, asked: Schema.Number })
  ),
  cleanup: Schema.optionalKey(Schema.String),
  // the attempts that ended after the run had given up waiting for them, that is, had left them behind
  late: Schema.Array(Schema.Int),
  leftBehind: Schema.Boolean,
  startedAt: Schema.optionalKey(Schema.Number),
  settledAt: Schema.optionalKey(Schema.Number),
  effects: Schema.Array(EffectJson),
  replies: Schema.Array(Reply),
  /** The ids of the questions that the call waits for, including those of its child runs. */
  open: Schema.Array(Schema.String),
  /** The child runs of a waiting handler. Only 7669f81 wrote them. */
  nested: Schema.Array(Schema.NullOr(Schema.suspend((): Schema.Codec<Fanout> => FanoutJson)))
})
/** An event that the policies have seen: see `Step` in `steps.ts`. */
const EventJson = Schema.Struct({
  window: Schema.optionalKey(Schema.Int),
  calls: Schema.optionalKey(Schema.Array(Schema.Int)),
  type: Schema.String,
  node: Schema.Int,
  result: Schema.optionalKey(Schema.String),
  acted: Schema.optionalKey(Schema.String)
})
/** The facts that were fixed when the run opened: see `Opening` in `plan/node.ts`. */
const OpeningJson = Schema.Struct({
  // the version of the rules by which the run is decided
  rules: Schema.Literals([1, 2]),
  // the prefixes of its idempotency keys, and of the ids of its questions
  keys: Schema.String,
  questionIds: Schema.String,
  // the calls that keep their order on each resource
  lines: Schema.optionalKey(
    Schema.Array(
      Schema.Struct({ resource: Schema.String, readers: Schema.Array(Schema.Int), writers: Schema.Array(Schema.Int) })
    )
  ),
  // the calls that `authorize` judges before they are due to start
  ruled: Schema.optionalKey(Schema.Record(Schema.String, Schema.Literal(true))),
  approveFirst: Schema.optionalKey(Schema.Literal(true))
})

/**
 * The fan-out in a snapshot.
 *
 * @deprecated Store the run in a log: see `Session.run`.
 * @since 0.1.0
 */
export interface Fanout {
  /** The plan in the plan format. Functions appear as `"custom"`. */
  readonly plan: Schema.Json
  /** The events that the policies have seen, by instant. */
  readonly steps: ReadonlyArray<ReadonlyArray<typeof EventJson.Type>>
  readonly calls: ReadonlyArray<Call>
  /** The milliseconds left on each paused deadline. */
  readonly deadlines: ReadonlyArray<{ readonly node: number; readonly left: number }>
  /** The amounts used of the fan-out's own budget. */
  readonly used: { readonly [name: string]: number }
  /** Why a child run was stopped. */
  readonly stoppedBy?: typeof Stop.Type
  /** The rules and names under which the run began. Absent if 7669f81 took the snapshot. */
  readonly opening?: typeof OpeningJson.Type
  /** Why this snapshot cannot be resumed. */
  readonly obstacles?: ReadonlyArray<string>
}

const FanoutJson: Schema.Codec<Fanout> = Schema.Struct({
  plan: Schema.Json,
  steps: Schema.Array(Schema.Array(EventJson)),
  calls: Schema.Array(CallJson),
  deadlines: Schema.Array(Schema.Struct({ node: Schema.Int, left: Schema.Number })),
  used: Amounts,
  stoppedBy: Schema.optionalKey(Stop),
  opening: Schema.optionalKey(OpeningJson),
  obstacles: Schema.optionalKey(Schema.Array(Schema.String))
}).annotate({ identifier: "Fanout" })

/**
 * A call in a snapshot.
 *
 * @deprecated Store the run in a log: see `Session.run`.
 * @since 0.1.0
 */
export interface Call extends Schema.Schema.Type<Schema.Struct<Omit<typeof CallJson.fields, "nested">>> {
  readonly nested: ReadonlyArray<Fanout | null>
}

/**
 * The schema of a snapshot (`toolscope schema snapshot`).
 *
 * @deprecated Store the run in a log: see `Session.run`.
 * @category Deprecated
 * @since 0.1.0
 */
export const Json = Schema.Struct({
  toolscope: Schema.Literal(1),
  /** The id under which the snapshot is claimed. */
  snapshot: Schema.String,
  runId: Schema.String,
  /** Milliseconds since the epoch. */
  takenAt: Schema.Number,
  settings: Schema.Struct({
    drain: Schema.Number,
    undo: Schema.Number,
    concurrency: Schema.Int,
    /** Absent if there is no limit. */
    timeout: Schema.optionalKey(Schema.Number),
    /** Absent if the rule is a function. */
    approval: Schema.optionalKey(Schema.Literals(["always", "never", "byContract"])),
    approvalExpires: Schema.optionalKey(Schema.Number),
    budget: Schema.optionalKey(Amounts)
  }),
  fanout: FanoutJson,
  questions: Schema.Array(QuestionJson),
  /** HMAC-SHA-256 of everything else, in base64. */
  signature: Schema.optionalKey(Schema.String)
})

/**
 * The state of a suspended fan-out, as plain JSON.
 *
 * @deprecated Store the run in a log: see `Session.run`.
 * @since 0.1.0
 */
export type Snapshot = typeof Json.Type
