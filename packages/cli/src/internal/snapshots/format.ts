/**
 * The files that releases up to 0.12 wrote for a suspended run without a log. Nothing writes them any more, so these
 * schemas never change. They list only the fields that the import reads.
 */
import { Contract, Question } from "@toolscope/core"
import * as Schema from "effect/Schema"

const optional = Schema.optionalKey
const Amounts = Schema.Record(Schema.String, Schema.Number)
const JsonObject = Schema.Record(Schema.String, Schema.Json)

const SavedEffect = Schema.Struct({
  ordinal: Schema.Int,
  key: Schema.String,
  state: Schema.Literals(["absent", "committed", "compensated", "compensationFailed", "unknown"]),
  order: Schema.Int,
  /** Whether `value` is known. */
  answered: Schema.Boolean,
  value: optional(Schema.Json),
  error: optional(Schema.String),
  /** Whether a child run has made it. */
  adopted: Schema.Boolean
})
export type SavedEffect = typeof SavedEffect.Type

const SavedCall = Schema.Struct({
  id: Schema.String,
  contract: Contract.Data,
  attempts: Schema.Int,
  /** Omits the attempts that only repeated a handler after a suspension. */
  retries: Schema.Int,
  state: Schema.Literals(["idle", "waiting", "over", "settled"]),
  approved: Schema.Boolean,
  /** The prompt of an approval that the call has yet to ask for. */
  approvalPrompt: optional(Schema.String),
  edit: optional(JsonObject),
  end: optional(
    Schema.Struct({
      end: Schema.Literals(["success", "failure", "malformed", "noAnswer", "notReached", "refused"]),
      json: optional(Schema.Json),
      error: optional(JsonObject)
    })
  ),
  lastError: optional(JsonObject),
  stoppedBy: optional(Schema.Struct({ source: Schema.String, call: optional(Schema.String), reason: Schema.String })),
  shortage: optional(JsonObject),
  cleanup: optional(Schema.String),
  late: Schema.Array(Schema.Int),
  leftBehind: Schema.Boolean,
  effects: Schema.Array(SavedEffect),
  /** Unlike the snapshot's `questions`, these have the answers without masks. */
  replies: Schema.Array(Schema.Struct({ ordinal: Schema.Int, prompt: Schema.String, answer: optional(Schema.Json) })),
  open: Schema.Array(Schema.String),
  /** The child runs of a waiting handler. Only the oldest snapshots have any. */
  nested: Schema.Array(
    Schema.NullOr(Schema.Struct({ calls: Schema.Array(Schema.suspend((): Schema.Codec<SavedCall> => SavedCallCodec)) }))
  )
})
/** The last state of a call. A snapshot has no earlier one. */
export interface SavedCall extends Schema.Schema.Type<Schema.Struct<Omit<typeof SavedCall.fields, "nested">>> {
  /** Set by the import for a call that it adds itself. No file has it. */
  readonly hasNoSecrets?: true
  readonly nested: ReadonlyArray<{ readonly calls: ReadonlyArray<SavedCall> } | null>
}
const SavedCallCodec: Schema.Codec<SavedCall> = SavedCall

const Step = Schema.Struct({
  type: Schema.Literals([
    ...(["ended", "leftBehind", "gaveUp", "undone", "asks", "answered", "yields", "retryDue", "timeout"] as const),
    ...(["grace", "stagger", "deadline", "stop", "abandoned", "parks", "parksWithCost", "unparks", "stopCall"] as const)
  ]),
  node: Schema.Int,
  result: optional(Schema.Literals(["success", "failure", "retry"])),
  acted: optional(Schema.Literals(["no", "undoable", "stuck"])),
  window: optional(Schema.Int),
  calls: optional(Schema.Array(Schema.Int))
})
/** An event, cut down to the fields that the policies of a plan read. */
export type Step = typeof Step.Type

export const Snapshot = Schema.Struct({
  toolscope: Schema.Literal(1),
  snapshot: Schema.String.check(Schema.isPattern(/^[\w-]+$/)),
  runId: Schema.String,
  takenAt: Schema.Number,
  settings: Schema.Struct({
    drain: Schema.Number,
    undo: Schema.Number,
    concurrency: Schema.Int,
    timeout: optional(Schema.Number),
    approval: optional(Schema.Literals(["always", "never", "byContract"])),
    budget: optional(Amounts)
  }),
  fanout: Schema.Struct({
    plan: Schema.Json,
    /** By instant. */
    steps: Schema.Array(Schema.Array(Step)),
    calls: Schema.Array(SavedCallCodec),
    deadlines: Schema.Array(Schema.Struct({ node: Schema.Int, left: Schema.Number })),
    used: Amounts,
    /** Fields of the run's first record. The oldest snapshots lack them. */
    opening: optional(
      Schema.Struct({
        rules: Schema.Literals([1, 2]),
        keys: Schema.String,
        questionIds: Schema.String,
        lines: optional(Schema.Array(JsonObject)),
        ruled: optional(JsonObject),
        approveFirst: optional(Schema.Literal(true))
      })
    ),
    obstacles: optional(Schema.Array(Schema.String))
  }),
  questions: Schema.Array(Question.Json)
})
/** The state of a suspended fan-out. */
export type Snapshot = typeof Snapshot.Type

const Message = Schema.StructWithRest(
  Schema.Struct({ role: Schema.String, content: Schema.Union([Schema.String, Schema.Array(JsonObject)]) }),
  [JsonObject]
)
export type Message = typeof Message.Type

export const AgentState = Schema.Struct({
  toolscope: Schema.Literal(1),
  /** Ends with the response whose calls wait. */
  history: Schema.Struct({ content: Schema.Array(Message) }),
  turns: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 1_000_000 })),
  input: Schema.Number,
  output: Schema.Number,
  asked: Schema.Array(Schema.StructWithRest(Schema.Struct({ id: Schema.String, name: Schema.String }), [JsonObject])),
  /** The calls among `asked` that did not run, with the results that the model gets for them. */
  refused: Schema.Array(Schema.Struct({ id: Schema.String, told: JsonObject })),
  rules: optional(Schema.Int),
  snapshot: Snapshot
})
/** A suspended agent: its conversation, and the snapshot of the calls that wait. */
export type AgentState = typeof AgentState.Type

/** Says why a snapshot cannot become a session. */
export class NotImportable extends Error {}

export const damaged = (why: string): NotImportable => new NotImportable(`it is damaged: ${why}`)
