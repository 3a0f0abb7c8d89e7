// entries: @toolscope/trace/Chrome @toolscope/trace/Format @toolscope/trace/Html @toolscope/trace/Outline @toolscope/trace/Svg @toolscope/trace/Trace @toolscope/trace
declare module "released:@toolscope/trace/Chrome" {
import type { Trace } from "released:@toolscope/trace/internal/types";
export const render: ({ fanouts }: Trace) => string;
}
declare module "released:@toolscope/trace/Format" {
import * as Schema from "effect/Schema";
export const Report: Schema.Struct<{
    readonly toolscope: Schema.Literal<1>;
    readonly runId: Schema.String;
    readonly status: Schema.Literals<readonly [
        "succeeded",
        "failed",
        "suspended",
        "interrupted",
        "refused"
    ]>;
    readonly value: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
    readonly reason: Schema.optionalKey<Schema.Struct<{
        readonly _tag: Schema.String;
        readonly calls: Schema.$Array<Schema.String>;
    }>>;
    readonly faults: Schema.optionalKey<Schema.$Array<Schema.Struct<{
        readonly pointer: Schema.String;
        readonly _tag: Schema.String;
        readonly message: Schema.String;
    }>>>;
    readonly calls: Schema.$Array<Schema.Struct<{
        readonly id: Schema.String;
        readonly tool: Schema.String;
        readonly contract: Schema.Struct<{
            readonly effect: Schema.Literals<readonly [
                "none",
                "additive",
                "mutating",
                "destructive"
            ]>;
            readonly repeat: Schema.optionalKey<Schema.Literals<readonly [
                "natural",
                "keyed",
                "never"
            ]>>;
            readonly commit: Schema.optionalKey<Schema.Literals<readonly [
                "atStart",
                "marked"
            ]>>;
            readonly failure: Schema.optionalKey<Schema.Union<readonly [
                Schema.Literals<readonly [
                    "nothing",
                    "maybe"
                ]>,
                Schema.$Record<Schema.String, Schema.Literals<readonly [
                    "nothing",
                    "maybe"
                ]>>
            ]>>;
            readonly interruption: Schema.optionalKey<Schema.Literals<readonly [
                "anywhere",
                "beforeCommit",
                "never"
            ]>>;
            readonly compensate: Schema.optionalKey<Schema.Literals<readonly [
                "custom",
                "atCommit"
            ]>>;
            readonly probe: Schema.optionalKey<Schema.Literal<"custom">>;
            readonly resource: Schema.optionalKey<Schema.String>;
            readonly openWorld: Schema.optionalKey<Schema.Boolean>;
            readonly asserted: Schema.Literals<readonly [
                "operator",
                "hint",
                "default"
            ]>;
        }>;
        readonly outcome: Schema.Literals<readonly [
            "Succeeded",
            "Failed",
            "Cancelled",
            "Unknown",
            "Skipped",
            "Denied",
            "Suspended"
        ]>;
        readonly verdict: Schema.Literals<readonly [
            "succeeded",
            "failed",
            "none"
        ]>;
        readonly used: Schema.Boolean;
        readonly value: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly error: Schema.optionalKey<Schema.Struct<{
            readonly _tag: Schema.String;
            readonly message: Schema.String;
            readonly details: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        }>>;
        readonly attempts: Schema.Int;
        readonly effects: Schema.$Array<Schema.Struct<{
            readonly key: Schema.String;
            readonly state: Schema.Literals<readonly [
                "committed",
                "compensated",
                "compensationFailed",
                "unknown"
            ]>;
            readonly error: Schema.optionalKey<Schema.String>;
        }>>;
        readonly stoppedBy: Schema.optionalKey<Schema.Struct<{
            readonly source: Schema.Literals<readonly [
                "policy",
                "sibling",
                "grace",
                "deadline",
                "timeout",
                "budget",
                "replan",
                "parent",
                "user",
                "suspend"
            ]>;
            readonly call: Schema.optionalKey<Schema.String>;
            readonly reason: Schema.String;
        }>>;
        readonly leftBehind: Schema.Boolean;
        readonly afterStop: Schema.optionalKey<Schema.Struct<{
            readonly _tag: Schema.String;
            readonly message: Schema.String;
            readonly details: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        }>>;
        readonly cleanup: Schema.optionalKey<Schema.String>;
        readonly late: Schema.optionalKey<Schema.$Array<Schema.Int>>;
        readonly budget: Schema.optionalKey<Schema.Struct<{
            readonly name: Schema.String;
            readonly limit: Schema.Number;
            readonly used: Schema.Number;
            readonly asked: Schema.Number;
        }>>;
        readonly startedAt: Schema.optionalKey<Schema.Number>;
        readonly settledAt: Schema.Number;
    }>>;
    readonly nodes: Schema.$Array<Schema.Struct<{
        readonly node: Schema.String;
        readonly policy: Schema.Literals<readonly [
            "all",
            "advisory",
            "quorum",
            "firstSuccess",
            "settled",
            "atomic",
            "deadline"
        ]>;
        readonly decision: Schema.Literals<readonly [
            "succeeded",
            "failed",
            "some",
            "none",
            "stopped",
            "skipped",
            "suspended"
        ]>;
        readonly decidedBy: Schema.Union<readonly [
            Schema.$Array<Schema.String>,
            Schema.Literals<readonly [
                "deadline",
                "grace",
                "stop"
            ]>
        ]>;
        readonly error: Schema.optionalKey<Schema.Struct<{
            readonly _tag: Schema.String;
            readonly message: Schema.String;
            readonly details: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        }>>;
    }>>;
    readonly drained: Schema.Boolean;
    readonly drainMillis: Schema.Number;
    readonly budget: Schema.$Record<Schema.String, Schema.Struct<{
        readonly limit: Schema.Number;
        readonly used: Schema.Number;
        readonly reserved: Schema.Number;
    }>>;
    readonly questions: Schema.$Array<Schema.Struct<{
        readonly id: Schema.String;
        readonly runId: Schema.String;
        readonly call: Schema.String;
        readonly tool: Schema.String;
        readonly kind: Schema.Literals<readonly [
            "question",
            "approval"
        ]>;
        readonly prompt: Schema.String;
        readonly schema: Schema.Codec<Schema.Json, Schema.Json, never, never>;
        readonly params: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly state: Schema.Literals<readonly [
            "open",
            "answered",
            "denied",
            "expired",
            "withdrawn"
        ]>;
        readonly askedAt: Schema.Number;
        readonly expiresAt: Schema.optionalKey<Schema.Number>;
        readonly by: Schema.optionalKey<Schema.String>;
        readonly answer: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly reason: Schema.optionalKey<Schema.String>;
    }>>;
    readonly journalRefused: Schema.optionalKey<Schema.String>;
}>;
export const Event: Schema.Union<readonly [
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"fanout.opened">;
    } & {
        readonly plan: Schema.Codec<Schema.Json, Schema.Json, never, never>;
        readonly contracts: Schema.$Record<Schema.String, Schema.Struct<{
            readonly effect: Schema.Literals<readonly [
                "none",
                "additive",
                "mutating",
                "destructive"
            ]>;
            readonly repeat: Schema.optionalKey<Schema.Literals<readonly [
                "natural",
                "keyed",
                "never"
            ]>>;
            readonly commit: Schema.optionalKey<Schema.Literals<readonly [
                "atStart",
                "marked"
            ]>>;
            readonly failure: Schema.optionalKey<Schema.Union<readonly [
                Schema.Literals<readonly [
                    "nothing",
                    "maybe"
                ]>,
                Schema.$Record<Schema.String, Schema.Literals<readonly [
                    "nothing",
                    "maybe"
                ]>>
            ]>>;
            readonly interruption: Schema.optionalKey<Schema.Literals<readonly [
                "anywhere",
                "beforeCommit",
                "never"
            ]>>;
            readonly compensate: Schema.optionalKey<Schema.Literals<readonly [
                "custom",
                "atCommit"
            ]>>;
            readonly probe: Schema.optionalKey<Schema.Literal<"custom">>;
            readonly resource: Schema.optionalKey<Schema.String>;
            readonly openWorld: Schema.optionalKey<Schema.Boolean>;
            readonly asserted: Schema.Literals<readonly [
                "operator",
                "hint",
                "default"
            ]>;
        }>>;
        readonly limits: Schema.Struct<{
            readonly drain: Schema.Number;
            readonly undo: Schema.Number;
            readonly concurrency: Schema.Int;
            readonly timeout: Schema.Number;
        }>;
        readonly budget: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Struct<{
            readonly limit: Schema.Number;
            readonly used: Schema.Number;
            readonly reserved: Schema.Number;
        }>>>;
        readonly inside: Schema.optionalKey<Schema.Struct<{
            readonly run: Schema.String;
            readonly call: Schema.String;
            readonly attempt: Schema.Int;
        }>>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"fanout.resumed">;
    } & {
        readonly contracts: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Struct<{
            readonly effect: Schema.Literals<readonly [
                "none",
                "additive",
                "mutating",
                "destructive"
            ]>;
            readonly repeat: Schema.optionalKey<Schema.Literals<readonly [
                "natural",
                "keyed",
                "never"
            ]>>;
            readonly commit: Schema.optionalKey<Schema.Literals<readonly [
                "atStart",
                "marked"
            ]>>;
            readonly failure: Schema.optionalKey<Schema.Union<readonly [
                Schema.Literals<readonly [
                    "nothing",
                    "maybe"
                ]>,
                Schema.$Record<Schema.String, Schema.Literals<readonly [
                    "nothing",
                    "maybe"
                ]>>
            ]>>;
            readonly interruption: Schema.optionalKey<Schema.Literals<readonly [
                "anywhere",
                "beforeCommit",
                "never"
            ]>>;
            readonly compensate: Schema.optionalKey<Schema.Literals<readonly [
                "custom",
                "atCommit"
            ]>>;
            readonly probe: Schema.optionalKey<Schema.Literal<"custom">>;
            readonly resource: Schema.optionalKey<Schema.String>;
            readonly openWorld: Schema.optionalKey<Schema.Boolean>;
            readonly asserted: Schema.Literals<readonly [
                "operator",
                "hint",
                "default"
            ]>;
        }>>>;
        readonly inside: Schema.optionalKey<Schema.Struct<{
            readonly run: Schema.String;
            readonly call: Schema.String;
            readonly attempt: Schema.Int;
        }>>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"fanout.abandoned">;
    } & {
        readonly reason: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"call.queued">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"call.settled">;
    } & {
        readonly call: Schema.String;
        readonly outcome: Schema.String;
        readonly verdict: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"attempt.started">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
        readonly key: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"attempt.refused">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
        readonly reason: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"attempt.ended">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
        readonly result: Schema.Literals<readonly [
            "success",
            "failure",
            "malformed",
            "noAnswer",
            "timeout",
            "stopped",
            "notReached",
            "refused"
        ]>;
        readonly error: Schema.optionalKey<Schema.String>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"attempt.leftBehind">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"attempt.progress">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
        readonly done: Schema.Number;
        readonly total: Schema.optionalKey<Schema.Number>;
        readonly message: Schema.optionalKey<Schema.String>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"effect.intended">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
        readonly key: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"effect.refused">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
        readonly key: Schema.String;
        readonly reason: Schema.Literals<readonly [
            "stop",
            "journal",
            "contract",
            "failure",
            "probe"
        ]>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"effect.committed">;
    } & {
        readonly call: Schema.String;
        readonly key: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"effect.unknown">;
    } & {
        readonly call: Schema.String;
        readonly key: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"effect.probed">;
    } & {
        readonly call: Schema.String;
        readonly key: Schema.String;
        readonly happened: Schema.Literals<readonly [
            "yes",
            "no",
            "unknown"
        ]>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"effect.compensating">;
    } & {
        readonly call: Schema.String;
        readonly key: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"effect.compensated">;
    } & {
        readonly call: Schema.String;
        readonly key: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"effect.compensationFailed">;
    } & {
        readonly call: Schema.String;
        readonly key: Schema.String;
        readonly error: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"question.asked">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
        readonly question: Schema.String;
        readonly kind: Schema.Literals<readonly [
            "question",
            "approval"
        ]>;
        readonly prompt: Schema.String;
        readonly schema: Schema.Codec<Schema.Json, Schema.Json, never, never>;
        readonly params: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly expiresAt: Schema.optionalKey<Schema.Number>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"question.answered">;
    } & {
        readonly call: Schema.String;
        readonly question: Schema.String;
        readonly reply: Schema.Literals<readonly [
            "answer",
            "denied",
            "expired"
        ]>;
        readonly answer: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly reason: Schema.optionalKey<Schema.String>;
        readonly by: Schema.optionalKey<Schema.String>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"question.withdrawn">;
    } & {
        readonly call: Schema.String;
        readonly question: Schema.String;
        readonly reason: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"call.suspended">;
    } & {
        readonly call: Schema.String;
        readonly questions: Schema.$Array<Schema.String>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"budget.reserved">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
        readonly amounts: Schema.$Record<Schema.String, Schema.Number>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"budget.settled">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
        readonly amounts: Schema.$Record<Schema.String, Schema.Number>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"policy.decided">;
    } & {
        readonly node: Schema.String;
        readonly policy: Schema.Literals<readonly [
            "all",
            "advisory",
            "quorum",
            "firstSuccess",
            "settled",
            "atomic",
            "deadline"
        ]>;
        readonly decision: Schema.String;
        readonly decidedBy: Schema.Union<readonly [
            Schema.$Array<Schema.String>,
            Schema.Literals<readonly [
                "deadline",
                "grace",
                "stop"
            ]>
        ]>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"stop.requested">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.optionalKey<Schema.Int>;
        readonly source: Schema.Literals<readonly [
            "policy",
            "sibling",
            "grace",
            "deadline",
            "timeout",
            "budget",
            "replan",
            "parent",
            "user",
            "suspend"
        ]>;
        readonly origin: Schema.optionalKey<Schema.String>;
        readonly reason: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"stop.delivered">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"stop.observed">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"response.late">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
        readonly answer: Schema.Literals<readonly [
            "success",
            "failure",
            "noAnswer"
        ]>;
        readonly undo: Schema.optionalKey<Schema.Literal<true>>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"fanout.drained">;
    } & {
        readonly drained: Schema.Boolean;
        readonly millis: Schema.Number;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"fanout.closed">;
    } & {
        readonly report: Schema.Struct<{
            readonly toolscope: Schema.Literal<1>;
            readonly runId: Schema.String;
            readonly status: Schema.Literals<readonly [
                "succeeded",
                "failed",
                "suspended",
                "interrupted",
                "refused"
            ]>;
            readonly value: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
            readonly reason: Schema.optionalKey<Schema.Struct<{
                readonly _tag: Schema.String;
                readonly calls: Schema.$Array<Schema.String>;
            }>>;
            readonly faults: Schema.optionalKey<Schema.$Array<Schema.Struct<{
                readonly pointer: Schema.String;
                readonly _tag: Schema.String;
                readonly message: Schema.String;
            }>>>;
            readonly calls: Schema.$Array<Schema.Struct<{
                readonly id: Schema.String;
                readonly tool: Schema.String;
                readonly contract: Schema.Struct<{
                    readonly effect: Schema.Literals<readonly [
                        "none",
                        "additive",
                        "mutating",
                        "destructive"
                    ]>;
                    readonly repeat: Schema.optionalKey<Schema.Literals<readonly [
                        "natural",
                        "keyed",
                        "never"
                    ]>>;
                    readonly commit: Schema.optionalKey<Schema.Literals<readonly [
                        "atStart",
                        "marked"
                    ]>>;
                    readonly failure: Schema.optionalKey<Schema.Union<readonly [
                        Schema.Literals<readonly [
                            "nothing",
                            "maybe"
                        ]>,
                        Schema.$Record<Schema.String, Schema.Literals<readonly [
                            "nothing",
                            "maybe"
                        ]>>
                    ]>>;
                    readonly interruption: Schema.optionalKey<Schema.Literals<readonly [
                        "anywhere",
                        "beforeCommit",
                        "never"
                    ]>>;
                    readonly compensate: Schema.optionalKey<Schema.Literals<readonly [
                        "custom",
                        "atCommit"
                    ]>>;
                    readonly probe: Schema.optionalKey<Schema.Literal<"custom">>;
                    readonly resource: Schema.optionalKey<Schema.String>;
                    readonly openWorld: Schema.optionalKey<Schema.Boolean>;
                    readonly asserted: Schema.Literals<readonly [
                        "operator",
                        "hint",
                        "default"
                    ]>;
                }>;
                readonly outcome: Schema.Literals<readonly [
                    "Succeeded",
                    "Failed",
                    "Cancelled",
                    "Unknown",
                    "Skipped",
                    "Denied",
                    "Suspended"
                ]>;
                readonly verdict: Schema.Literals<readonly [
                    "succeeded",
                    "failed",
                    "none"
                ]>;
                readonly used: Schema.Boolean;
                readonly value: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
                readonly error: Schema.optionalKey<Schema.Struct<{
                    readonly _tag: Schema.String;
                    readonly message: Schema.String;
                    readonly details: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
                }>>;
                readonly attempts: Schema.Int;
                readonly effects: Schema.$Array<Schema.Struct<{
                    readonly key: Schema.String;
                    readonly state: Schema.Literals<readonly [
                        "committed",
                        "compensated",
                        "compensationFailed",
                        "unknown"
                    ]>;
                    readonly error: Schema.optionalKey<Schema.String>;
                }>>;
                readonly stoppedBy: Schema.optionalKey<Schema.Struct<{
                    readonly source: Schema.Literals<readonly [
                        "policy",
                        "sibling",
                        "grace",
                        "deadline",
                        "timeout",
                        "budget",
                        "replan",
                        "parent",
                        "user",
                        "suspend"
                    ]>;
                    readonly call: Schema.optionalKey<Schema.String>;
                    readonly reason: Schema.String;
                }>>;
                readonly leftBehind: Schema.Boolean;
                readonly afterStop: Schema.optionalKey<Schema.Struct<{
                    readonly _tag: Schema.String;
                    readonly message: Schema.String;
                    readonly details: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
                }>>;
                readonly cleanup: Schema.optionalKey<Schema.String>;
                readonly late: Schema.optionalKey<Schema.$Array<Schema.Int>>;
                readonly budget: Schema.optionalKey<Schema.Struct<{
                    readonly name: Schema.String;
                    readonly limit: Schema.Number;
                    readonly used: Schema.Number;
                    readonly asked: Schema.Number;
                }>>;
                readonly startedAt: Schema.optionalKey<Schema.Number>;
                readonly settledAt: Schema.Number;
            }>>;
            readonly nodes: Schema.$Array<Schema.Struct<{
                readonly node: Schema.String;
                readonly policy: Schema.Literals<readonly [
                    "all",
                    "advisory",
                    "quorum",
                    "firstSuccess",
                    "settled",
                    "atomic",
                    "deadline"
                ]>;
                readonly decision: Schema.Literals<readonly [
                    "succeeded",
                    "failed",
                    "some",
                    "none",
                    "stopped",
                    "skipped",
                    "suspended"
                ]>;
                readonly decidedBy: Schema.Union<readonly [
                    Schema.$Array<Schema.String>,
                    Schema.Literals<readonly [
                        "deadline",
                        "grace",
                        "stop"
                    ]>
                ]>;
                readonly error: Schema.optionalKey<Schema.Struct<{
                    readonly _tag: Schema.String;
                    readonly message: Schema.String;
                    readonly details: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
                }>>;
            }>>;
            readonly drained: Schema.Boolean;
            readonly drainMillis: Schema.Number;
            readonly budget: Schema.$Record<Schema.String, Schema.Struct<{
                readonly limit: Schema.Number;
                readonly used: Schema.Number;
                readonly reserved: Schema.Number;
            }>>;
            readonly questions: Schema.$Array<Schema.Struct<{
                readonly id: Schema.String;
                readonly runId: Schema.String;
                readonly call: Schema.String;
                readonly tool: Schema.String;
                readonly kind: Schema.Literals<readonly [
                    "question",
                    "approval"
                ]>;
                readonly prompt: Schema.String;
                readonly schema: Schema.Codec<Schema.Json, Schema.Json, never, never>;
                readonly params: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
                readonly state: Schema.Literals<readonly [
                    "open",
                    "answered",
                    "denied",
                    "expired",
                    "withdrawn"
                ]>;
                readonly askedAt: Schema.Number;
                readonly expiresAt: Schema.optionalKey<Schema.Number>;
                readonly by: Schema.optionalKey<Schema.String>;
                readonly answer: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
                readonly reason: Schema.optionalKey<Schema.String>;
            }>>;
            readonly journalRefused: Schema.optionalKey<Schema.String>;
        }>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"session.opened">;
    } & {
        readonly program: Schema.optionalKey<Schema.Literal<true>>;
        readonly fromLog: Schema.optionalKey<Schema.Literal<true>>;
        readonly budget: Schema.$Record<Schema.String, Schema.Struct<{
            readonly limit: Schema.Number;
            readonly used: Schema.Number;
            readonly reserved: Schema.Number;
        }>>;
        readonly limits: Schema.Struct<{
            readonly concurrency: Schema.optionalKey<Schema.Int>;
            readonly tools: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Int>>;
            readonly resources: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Int>>;
            readonly loop: Schema.optionalKey<Schema.Int>;
            readonly retryRatio: Schema.optionalKey<Schema.Number>;
        }>;
        readonly inside: Schema.optionalKey<Schema.Struct<{
            readonly run: Schema.String;
            readonly call: Schema.String;
            readonly attempt: Schema.Int;
        }>>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"session.replanned">;
    } & {
        readonly reason: Schema.String;
        readonly despite: Schema.$Array<Schema.String>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"session.overridden">;
    } & {
        readonly leftBehind: Schema.$Array<Schema.String>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"session.closed">;
    } & {
        readonly cohorts: Schema.Int;
        readonly budget: Schema.$Record<Schema.String, Schema.Struct<{
            readonly limit: Schema.Number;
            readonly used: Schema.Number;
            readonly reserved: Schema.Number;
        }>>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"journal.dropped">;
    } & {
        readonly count: Schema.Int;
    }>
]>;
}
declare module "released:@toolscope/trace/Html" {
import type { Trace } from "released:@toolscope/trace/internal/types";
export const render: ({ dropped, fanouts, session }: Trace) => string;
}
declare module "released:@toolscope/trace/Outline" {
import type { ContractData, Json, NodeReport } from "released:@toolscope/core/Format";
export interface Item {
    readonly path: string;
    readonly depth: number;
    readonly nodes: ReadonlyArray<{
        readonly node: string;
        readonly policy: NodeReport["policy"];
    }>;
    readonly words: ReadonlyArray<string>;
    readonly call?: {
        readonly tool: string;
        readonly contract: ContractData;
    };
}
export const read: (plan: Json, contracts: {
    readonly [tool: string]: ContractData;
}, around?: string) => ReadonlyArray<Item>;
}
declare module "released:@toolscope/trace/Svg" {
import type { Trace } from "released:@toolscope/trace/internal/types";
export const render: ({ fanouts }: Trace) => string;
}
declare module "released:@toolscope/trace/Trace" {
import type { Event, Trace } from "released:@toolscope/trace/internal/types";
export type * from "released:@toolscope/trace/internal/types";
export const make: (events: Iterable<Event>) => ReadonlyArray<Trace>;
}
declare module "released:@toolscope/trace" {
export * as Chrome from "released:@toolscope/trace/Chrome";
export * as Format from "released:@toolscope/trace/Format";
export * as Html from "released:@toolscope/trace/Html";
export * as Outline from "released:@toolscope/trace/Outline";
export * as Svg from "released:@toolscope/trace/Svg";
export * as Trace from "released:@toolscope/trace/Trace";
}
declare module "released:@toolscope/trace/internal/types" {
import type { CallReport, NodeReport, Report, RunEvent } from "released:@toolscope/core/Format";
export type Event = RunEvent | {
    readonly type: "journal.dropped";
    readonly session: string;
    readonly count: number;
};
export interface Span {
    readonly kind: "queued" | "attempt" | "stopping" | "cleanup" | "leftBehind" | "backOff" | "question" | "undo" | "gap";
    readonly from: number;
    readonly to: number;
    readonly attempt?: number;
    readonly result?: Extract<RunEvent, {
        readonly type: "attempt.ended";
    }>["result"] | "leftBehind";
    readonly text: string;
}
export interface Mark {
    readonly kind: "committed" | "compensated" | "compensationFailed" | "unknown" | "refused" | "late";
    readonly at: number;
    readonly key?: string;
    readonly text: string;
}
export interface Lane {
    readonly kind: "call";
    readonly run: string;
    readonly path: string;
    readonly depth: number;
    readonly words: ReadonlyArray<string>;
    readonly tool: string;
    readonly mayAct: boolean;
    readonly outcome: CallReport["outcome"] | undefined;
    readonly endedWithCaller: boolean;
    readonly used: boolean | undefined;
    readonly attempts: number;
    readonly leftBehind: boolean;
    readonly endedAt: number | undefined;
    readonly spans: ReadonlyArray<Span>;
    readonly marks: ReadonlyArray<Mark>;
}
export interface Group {
    readonly kind: "policy";
    readonly run: string;
    readonly path: string;
    readonly depth: number;
    readonly words: ReadonlyArray<string>;
    readonly decision: NodeReport["decision"] | undefined;
    readonly decidedBy: NodeReport["decidedBy"];
    readonly decidedAt: number | undefined;
    readonly isNested: boolean;
}
export interface Fanout {
    readonly run: string;
    readonly session: string;
    readonly epoch: number;
    readonly status: Report["status"] | "unfinished";
    readonly reason: Report["reason"];
    readonly hasOpenQuestions: boolean;
    readonly startedAt: number;
    readonly endedAt: number;
    readonly lastAt: number;
    readonly stoppedAt: number | undefined;
    readonly root: Group | undefined;
    readonly rows: ReadonlyArray<Lane | Group>;
    readonly budget: Report["budget"];
}
export interface Trace {
    readonly session: string;
    readonly fanouts: ReadonlyArray<Fanout>;
    readonly dropped: number;
}
}
