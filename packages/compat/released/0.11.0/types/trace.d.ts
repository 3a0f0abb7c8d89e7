// entries: @toolscope/trace/Chrome @toolscope/trace/Format @toolscope/trace/Html @toolscope/trace/Outline @toolscope/trace/Svg @toolscope/trace/Trace @toolscope/trace
declare module "released:@toolscope/trace/Chrome" {
import type { Trace } from "released:@toolscope/trace/internal/types";
export const render: ({ fanouts }: Trace) => string;
}
declare module "released:@toolscope/trace/Format" {
export const Report: import("effect/Schema").Struct<{
    readonly toolscope: import("effect/Schema").Literal<1>;
    readonly runId: import("effect/Schema").String;
    readonly status: import("effect/Schema").Literals<readonly [
        "succeeded",
        "failed",
        "suspended",
        "interrupted",
        "refused"
    ]>;
    readonly value: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
    readonly reason: import("effect/Schema").optionalKey<import("effect/Schema").Struct<{
        readonly _tag: import("effect/Schema").String;
        readonly calls: import("effect/Schema").$Array<import("effect/Schema").String>;
    }>>;
    readonly faults: import("effect/Schema").optionalKey<import("effect/Schema").$Array<import("effect/Schema").Struct<{
        readonly pointer: import("effect/Schema").String;
        readonly _tag: import("effect/Schema").String;
        readonly message: import("effect/Schema").String;
    }>>>;
    readonly calls: import("effect/Schema").$Array<import("effect/Schema").Struct<{
        id: import("effect/Schema").String;
        tool: import("effect/Schema").String;
        contract: import("effect/Schema").Struct<{
            readonly effect: import("effect/Schema").Literals<readonly [
                "none",
                "additive",
                "mutating",
                "destructive"
            ]>;
            readonly repeat: import("effect/Schema").optionalKey<import("effect/Schema").Literals<readonly [
                "natural",
                "keyed",
                "never"
            ]>>;
            readonly key: import("effect/Schema").optionalKey<import("effect/Schema").Union<readonly [
                import("effect/Schema").String,
                import("effect/Schema").Literal<false>
            ]>>;
            readonly commit: import("effect/Schema").optionalKey<import("effect/Schema").Literals<readonly [
                "atStart",
                "marked"
            ]>>;
            readonly failure: import("effect/Schema").optionalKey<import("effect/Schema").Union<readonly [
                import("effect/Schema").Literals<readonly [
                    "nothing",
                    "maybe"
                ]>,
                import("effect/Schema").$Record<import("effect/Schema").String, import("effect/Schema").Literals<readonly [
                    "nothing",
                    "maybe"
                ]>>
            ]>>;
            readonly interruption: import("effect/Schema").optionalKey<import("effect/Schema").Literals<readonly [
                "anywhere",
                "beforeCommit",
                "never"
            ]>>;
            readonly compensate: import("effect/Schema").optionalKey<import("effect/Schema").Literals<readonly [
                "custom",
                "atCommit"
            ]>>;
            readonly probe: import("effect/Schema").optionalKey<import("effect/Schema").Literal<"custom">>;
            readonly resource: import("effect/Schema").optionalKey<import("effect/Schema").String>;
            readonly openWorld: import("effect/Schema").optionalKey<import("effect/Schema").Boolean>;
            readonly asserted: import("effect/Schema").Literals<readonly [
                "operator",
                "hint",
                "default"
            ]>;
            readonly composite: import("effect/Schema").optionalKey<import("effect/Schema").Literal<true>>;
        }>;
        outcome: import("effect/Schema").Literals<readonly [
            "Succeeded",
            "Failed",
            "Cancelled",
            "Unknown",
            "Skipped",
            "Denied",
            "Suspended"
        ]>;
        verdict: import("effect/Schema").Literals<readonly [
            "succeeded",
            "failed",
            "none"
        ]>;
        used: import("effect/Schema").Boolean;
        value: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
        error: import("effect/Schema").optionalKey<import("effect/Schema").Struct<{
            readonly _tag: import("effect/Schema").String;
            readonly message: import("effect/Schema").String;
            readonly details: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
        }>>;
        editedParams: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
        denial: import("effect/Schema").optionalKey<import("effect/Schema").String>;
        shared: import("effect/Schema").optionalKey<import("effect/Schema").Literal<true>>;
        attempts: import("effect/Schema").Int;
        effects: import("effect/Schema").$Array<import("effect/Schema").Struct<{
            readonly key: import("effect/Schema").String;
            readonly state: import("effect/Schema").Literals<readonly [
                "committed",
                "compensated",
                "compensationFailed",
                "unknown"
            ]>;
            readonly unexplained: import("effect/Schema").optionalKey<import("effect/Schema").Literal<true>>;
            readonly refused: import("effect/Schema").optionalKey<import("effect/Schema").Literal<true>>;
            readonly error: import("effect/Schema").optionalKey<import("effect/Schema").String>;
        }>>;
        stoppedBy: import("effect/Schema").optionalKey<import("effect/Schema").Struct<{
            readonly source: import("effect/Schema").Literals<readonly [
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
            readonly call: import("effect/Schema").optionalKey<import("effect/Schema").String>;
            readonly reason: import("effect/Schema").String;
        }>>;
        leftBehind: import("effect/Schema").Boolean;
        endUnseen: import("effect/Schema").optionalKey<import("effect/Schema").Literal<true>>;
        afterStop: import("effect/Schema").optionalKey<import("effect/Schema").Struct<{
            readonly _tag: import("effect/Schema").String;
            readonly message: import("effect/Schema").String;
            readonly details: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
        }>>;
        cleanup: import("effect/Schema").optionalKey<import("effect/Schema").String>;
        output: import("effect/Schema").optionalKey<import("effect/Schema").String>;
        late: import("effect/Schema").optionalKey<import("effect/Schema").$Array<import("effect/Schema").Int>>;
        budget: import("effect/Schema").optionalKey<import("effect/Schema").Struct<{
            readonly name: import("effect/Schema").String;
            readonly limit: import("effect/Schema").Number;
            readonly used: import("effect/Schema").Number;
            readonly asked: import("effect/Schema").Number;
        }>>;
        startedAt: import("effect/Schema").optionalKey<import("effect/Schema").Number>;
        settledAt: import("effect/Schema").Number;
        calls: import("effect/Schema").optionalKey<import("effect/Schema").$Array<import("effect/Schema").suspend<import("effect/Schema").Codec<import("released:@toolscope/core/Format").InnerCallReport, import("released:@toolscope/core/Format").InnerCallReport, never, never>>>>;
    }>>;
    readonly nodes: import("effect/Schema").$Array<import("effect/Schema").Struct<{
        readonly node: import("effect/Schema").String;
        readonly policy: import("effect/Schema").Literals<readonly [
            "all",
            "advisory",
            "quorum",
            "firstSuccess",
            "settled",
            "atomic",
            "deadline"
        ]>;
        readonly decision: import("effect/Schema").Literals<readonly [
            "succeeded",
            "failed",
            "some",
            "none",
            "stopped",
            "skipped",
            "suspended"
        ]>;
        readonly decidedBy: import("effect/Schema").Union<readonly [
            import("effect/Schema").$Array<import("effect/Schema").String>,
            import("effect/Schema").Literals<readonly [
                "deadline",
                "grace",
                "stop"
            ]>
        ]>;
        readonly error: import("effect/Schema").optionalKey<import("effect/Schema").Struct<{
            readonly _tag: import("effect/Schema").String;
            readonly message: import("effect/Schema").String;
            readonly details: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
        }>>;
    }>>;
    readonly drained: import("effect/Schema").Boolean;
    readonly drainMillis: import("effect/Schema").Number;
    readonly budget: import("effect/Schema").$Record<import("effect/Schema").String, import("effect/Schema").Struct<{
        readonly limit: import("effect/Schema").Number;
        readonly used: import("effect/Schema").Number;
        readonly reserved: import("effect/Schema").Number;
    }>>;
    readonly questions: import("effect/Schema").$Array<import("effect/Schema").Struct<{
        readonly id: import("effect/Schema").String;
        readonly runId: import("effect/Schema").String;
        readonly call: import("effect/Schema").String;
        readonly tool: import("effect/Schema").String;
        readonly kind: import("effect/Schema").Literals<readonly [
            "question",
            "approval"
        ]>;
        readonly prompt: import("effect/Schema").String;
        readonly schema: import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>;
        readonly params: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
        readonly effectiveParams: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
        readonly warning: import("effect/Schema").optionalKey<import("effect/Schema").String>;
        readonly approver: import("effect/Schema").optionalKey<import("effect/Schema").Literal<"reviewer">>;
        readonly state: import("effect/Schema").Literals<readonly [
            "open",
            "answered",
            "denied",
            "expired",
            "withdrawn"
        ]>;
        readonly askedAt: import("effect/Schema").Number;
        readonly expiresAt: import("effect/Schema").optionalKey<import("effect/Schema").Number>;
        readonly by: import("effect/Schema").optionalKey<import("effect/Schema").String>;
        readonly answer: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
        readonly reason: import("effect/Schema").optionalKey<import("effect/Schema").String>;
    }>>;
    readonly journalRefused: import("effect/Schema").optionalKey<import("effect/Schema").String>;
}>;
export const Event: import("effect/Schema").Union<readonly [
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"fanout.opened">;
    } & {
        readonly plan: import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>;
        readonly contracts: import("effect/Schema").$Record<import("effect/Schema").String, import("effect/Schema").Struct<{
            readonly effect: import("effect/Schema").Literals<readonly [
                "none",
                "additive",
                "mutating",
                "destructive"
            ]>;
            readonly repeat: import("effect/Schema").optionalKey<import("effect/Schema").Literals<readonly [
                "natural",
                "keyed",
                "never"
            ]>>;
            readonly key: import("effect/Schema").optionalKey<import("effect/Schema").Union<readonly [
                import("effect/Schema").String,
                import("effect/Schema").Literal<false>
            ]>>;
            readonly commit: import("effect/Schema").optionalKey<import("effect/Schema").Literals<readonly [
                "atStart",
                "marked"
            ]>>;
            readonly failure: import("effect/Schema").optionalKey<import("effect/Schema").Union<readonly [
                import("effect/Schema").Literals<readonly [
                    "nothing",
                    "maybe"
                ]>,
                import("effect/Schema").$Record<import("effect/Schema").String, import("effect/Schema").Literals<readonly [
                    "nothing",
                    "maybe"
                ]>>
            ]>>;
            readonly interruption: import("effect/Schema").optionalKey<import("effect/Schema").Literals<readonly [
                "anywhere",
                "beforeCommit",
                "never"
            ]>>;
            readonly compensate: import("effect/Schema").optionalKey<import("effect/Schema").Literals<readonly [
                "custom",
                "atCommit"
            ]>>;
            readonly probe: import("effect/Schema").optionalKey<import("effect/Schema").Literal<"custom">>;
            readonly resource: import("effect/Schema").optionalKey<import("effect/Schema").String>;
            readonly openWorld: import("effect/Schema").optionalKey<import("effect/Schema").Boolean>;
            readonly asserted: import("effect/Schema").Literals<readonly [
                "operator",
                "hint",
                "default"
            ]>;
            readonly composite: import("effect/Schema").optionalKey<import("effect/Schema").Literal<true>>;
        }>>;
        readonly limits: import("effect/Schema").Struct<{
            readonly drain: import("effect/Schema").Number;
            readonly undo: import("effect/Schema").Number;
            readonly concurrency: import("effect/Schema").Int;
            readonly timeout: import("effect/Schema").Number;
        }>;
        readonly budget: import("effect/Schema").optionalKey<import("effect/Schema").$Record<import("effect/Schema").String, import("effect/Schema").Struct<{
            readonly limit: import("effect/Schema").Number;
            readonly used: import("effect/Schema").Number;
            readonly reserved: import("effect/Schema").Number;
        }>>>;
        readonly inside: import("effect/Schema").optionalKey<import("effect/Schema").Struct<{
            readonly run: import("effect/Schema").String;
            readonly call: import("effect/Schema").String;
            readonly attempt: import("effect/Schema").Int;
        }>>;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"fanout.resumed">;
    } & {
        readonly tools: import("effect/Schema").optionalKey<import("effect/Schema").$Record<import("effect/Schema").String, import("effect/Schema").String>>;
        readonly contracts: import("effect/Schema").optionalKey<import("effect/Schema").$Record<import("effect/Schema").String, import("effect/Schema").Struct<{
            readonly effect: import("effect/Schema").Literals<readonly [
                "none",
                "additive",
                "mutating",
                "destructive"
            ]>;
            readonly repeat: import("effect/Schema").optionalKey<import("effect/Schema").Literals<readonly [
                "natural",
                "keyed",
                "never"
            ]>>;
            readonly key: import("effect/Schema").optionalKey<import("effect/Schema").Union<readonly [
                import("effect/Schema").String,
                import("effect/Schema").Literal<false>
            ]>>;
            readonly commit: import("effect/Schema").optionalKey<import("effect/Schema").Literals<readonly [
                "atStart",
                "marked"
            ]>>;
            readonly failure: import("effect/Schema").optionalKey<import("effect/Schema").Union<readonly [
                import("effect/Schema").Literals<readonly [
                    "nothing",
                    "maybe"
                ]>,
                import("effect/Schema").$Record<import("effect/Schema").String, import("effect/Schema").Literals<readonly [
                    "nothing",
                    "maybe"
                ]>>
            ]>>;
            readonly interruption: import("effect/Schema").optionalKey<import("effect/Schema").Literals<readonly [
                "anywhere",
                "beforeCommit",
                "never"
            ]>>;
            readonly compensate: import("effect/Schema").optionalKey<import("effect/Schema").Literals<readonly [
                "custom",
                "atCommit"
            ]>>;
            readonly probe: import("effect/Schema").optionalKey<import("effect/Schema").Literal<"custom">>;
            readonly resource: import("effect/Schema").optionalKey<import("effect/Schema").String>;
            readonly openWorld: import("effect/Schema").optionalKey<import("effect/Schema").Boolean>;
            readonly asserted: import("effect/Schema").Literals<readonly [
                "operator",
                "hint",
                "default"
            ]>;
            readonly composite: import("effect/Schema").optionalKey<import("effect/Schema").Literal<true>>;
        }>>>;
        readonly inside: import("effect/Schema").optionalKey<import("effect/Schema").Struct<{
            readonly run: import("effect/Schema").String;
            readonly call: import("effect/Schema").String;
            readonly attempt: import("effect/Schema").Int;
        }>>;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"fanout.abandoned">;
    } & {
        readonly reason: import("effect/Schema").String;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"call.queued">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly attempt: import("effect/Schema").Int;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"call.settled">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly outcome: import("effect/Schema").String;
        readonly verdict: import("effect/Schema").String;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"attempt.started">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly attempt: import("effect/Schema").Int;
        readonly key: import("effect/Schema").String;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"attempt.refused">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly attempt: import("effect/Schema").Int;
        readonly reason: import("effect/Schema").String;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"attempt.ended">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly attempt: import("effect/Schema").Int;
        readonly result: import("effect/Schema").Literals<readonly [
            "success",
            "failure",
            "malformed",
            "noAnswer",
            "timeout",
            "stopped",
            "notReached",
            "refused"
        ]>;
        readonly error: import("effect/Schema").optionalKey<import("effect/Schema").String>;
        readonly early: import("effect/Schema").optionalKey<import("effect/Schema").Struct<{
            readonly startedAt: import("effect/Schema").Number;
            readonly endedAt: import("effect/Schema").optionalKey<import("effect/Schema").Number>;
        }>>;
        readonly endUnseen: import("effect/Schema").optionalKey<import("effect/Schema").Literal<true>>;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"attempt.leftBehind">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly attempt: import("effect/Schema").Int;
        readonly early: import("effect/Schema").optionalKey<import("effect/Schema").Struct<{
            readonly startedAt: import("effect/Schema").Number;
            readonly endedAt: import("effect/Schema").optionalKey<import("effect/Schema").Number>;
        }>>;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"attempt.paused">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly attempt: import("effect/Schema").Int;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"attempt.progress">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly attempt: import("effect/Schema").Int;
        readonly done: import("effect/Schema").Number;
        readonly total: import("effect/Schema").optionalKey<import("effect/Schema").Number>;
        readonly message: import("effect/Schema").optionalKey<import("effect/Schema").String>;
        readonly output: import("effect/Schema").optionalKey<import("effect/Schema").String>;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"effect.intended">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly attempt: import("effect/Schema").Int;
        readonly key: import("effect/Schema").String;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"effect.refused">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly attempt: import("effect/Schema").Int;
        readonly key: import("effect/Schema").String;
        readonly reason: import("effect/Schema").Literals<readonly [
            "stop",
            "journal",
            "contract",
            "failure",
            "probe"
        ]>;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"effect.committed">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly key: import("effect/Schema").String;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"effect.unknown">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly key: import("effect/Schema").String;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"effect.probed">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly key: import("effect/Schema").String;
        readonly happened: import("effect/Schema").Literals<readonly [
            "yes",
            "no",
            "unknown"
        ]>;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"effect.compensating">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly key: import("effect/Schema").String;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"effect.compensated">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly key: import("effect/Schema").String;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"effect.compensationFailed">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly key: import("effect/Schema").String;
        readonly error: import("effect/Schema").String;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"question.asked">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly attempt: import("effect/Schema").Int;
        readonly question: import("effect/Schema").String;
        readonly kind: import("effect/Schema").Literals<readonly [
            "question",
            "approval"
        ]>;
        readonly prompt: import("effect/Schema").String;
        readonly schema: import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>;
        readonly params: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
        readonly effectiveParams: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
        readonly expiresAt: import("effect/Schema").optionalKey<import("effect/Schema").Number>;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"question.answered">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly question: import("effect/Schema").String;
        readonly reply: import("effect/Schema").Literals<readonly [
            "answer",
            "denied",
            "expired"
        ]>;
        readonly answer: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
        readonly editedParams: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
        readonly reason: import("effect/Schema").optionalKey<import("effect/Schema").String>;
        readonly by: import("effect/Schema").optionalKey<import("effect/Schema").String>;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"question.withdrawn">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly question: import("effect/Schema").String;
        readonly reason: import("effect/Schema").String;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"call.suspended">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly questions: import("effect/Schema").$Array<import("effect/Schema").String>;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"budget.reserved">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly attempt: import("effect/Schema").Int;
        readonly amounts: import("effect/Schema").$Record<import("effect/Schema").String, import("effect/Schema").Number>;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"budget.settled">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly attempt: import("effect/Schema").Int;
        readonly amounts: import("effect/Schema").$Record<import("effect/Schema").String, import("effect/Schema").Number>;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"policy.decided">;
    } & {
        readonly node: import("effect/Schema").String;
        readonly policy: import("effect/Schema").Literals<readonly [
            "all",
            "advisory",
            "quorum",
            "firstSuccess",
            "settled",
            "atomic",
            "deadline"
        ]>;
        readonly decision: import("effect/Schema").String;
        readonly decidedBy: import("effect/Schema").Union<readonly [
            import("effect/Schema").$Array<import("effect/Schema").String>,
            import("effect/Schema").Literals<readonly [
                "deadline",
                "grace",
                "stop"
            ]>
        ]>;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"stop.requested">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly attempt: import("effect/Schema").optionalKey<import("effect/Schema").Int>;
        readonly source: import("effect/Schema").Literals<readonly [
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
        readonly origin: import("effect/Schema").optionalKey<import("effect/Schema").String>;
        readonly reason: import("effect/Schema").String;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"stop.delivered">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly attempt: import("effect/Schema").Int;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"stop.observed">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly attempt: import("effect/Schema").Int;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"response.late">;
    } & {
        readonly call: import("effect/Schema").String;
        readonly attempt: import("effect/Schema").Int;
        readonly answer: import("effect/Schema").Literals<readonly [
            "success",
            "failure",
            "noAnswer"
        ]>;
        readonly undo: import("effect/Schema").optionalKey<import("effect/Schema").Literal<true>>;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"fanout.discarded">;
    } & {
        readonly scope: import("effect/Schema").String;
        readonly reason: import("effect/Schema").String;
        readonly undo: import("effect/Schema").Number;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"fanout.drained">;
    } & {
        readonly drained: import("effect/Schema").Boolean;
        readonly millis: import("effect/Schema").Number;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"fanout.closed">;
    } & {
        readonly report: import("effect/Schema").Struct<{
            readonly toolscope: import("effect/Schema").Literal<1>;
            readonly runId: import("effect/Schema").String;
            readonly status: import("effect/Schema").Literals<readonly [
                "succeeded",
                "failed",
                "suspended",
                "interrupted",
                "refused"
            ]>;
            readonly value: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
            readonly reason: import("effect/Schema").optionalKey<import("effect/Schema").Struct<{
                readonly _tag: import("effect/Schema").String;
                readonly calls: import("effect/Schema").$Array<import("effect/Schema").String>;
            }>>;
            readonly faults: import("effect/Schema").optionalKey<import("effect/Schema").$Array<import("effect/Schema").Struct<{
                readonly pointer: import("effect/Schema").String;
                readonly _tag: import("effect/Schema").String;
                readonly message: import("effect/Schema").String;
            }>>>;
            readonly calls: import("effect/Schema").$Array<import("effect/Schema").Struct<{
                id: import("effect/Schema").String;
                tool: import("effect/Schema").String;
                contract: import("effect/Schema").Struct<{
                    readonly effect: import("effect/Schema").Literals<readonly [
                        "none",
                        "additive",
                        "mutating",
                        "destructive"
                    ]>;
                    readonly repeat: import("effect/Schema").optionalKey<import("effect/Schema").Literals<readonly [
                        "natural",
                        "keyed",
                        "never"
                    ]>>;
                    readonly key: import("effect/Schema").optionalKey<import("effect/Schema").Union<readonly [
                        import("effect/Schema").String,
                        import("effect/Schema").Literal<false>
                    ]>>;
                    readonly commit: import("effect/Schema").optionalKey<import("effect/Schema").Literals<readonly [
                        "atStart",
                        "marked"
                    ]>>;
                    readonly failure: import("effect/Schema").optionalKey<import("effect/Schema").Union<readonly [
                        import("effect/Schema").Literals<readonly [
                            "nothing",
                            "maybe"
                        ]>,
                        import("effect/Schema").$Record<import("effect/Schema").String, import("effect/Schema").Literals<readonly [
                            "nothing",
                            "maybe"
                        ]>>
                    ]>>;
                    readonly interruption: import("effect/Schema").optionalKey<import("effect/Schema").Literals<readonly [
                        "anywhere",
                        "beforeCommit",
                        "never"
                    ]>>;
                    readonly compensate: import("effect/Schema").optionalKey<import("effect/Schema").Literals<readonly [
                        "custom",
                        "atCommit"
                    ]>>;
                    readonly probe: import("effect/Schema").optionalKey<import("effect/Schema").Literal<"custom">>;
                    readonly resource: import("effect/Schema").optionalKey<import("effect/Schema").String>;
                    readonly openWorld: import("effect/Schema").optionalKey<import("effect/Schema").Boolean>;
                    readonly asserted: import("effect/Schema").Literals<readonly [
                        "operator",
                        "hint",
                        "default"
                    ]>;
                    readonly composite: import("effect/Schema").optionalKey<import("effect/Schema").Literal<true>>;
                }>;
                outcome: import("effect/Schema").Literals<readonly [
                    "Succeeded",
                    "Failed",
                    "Cancelled",
                    "Unknown",
                    "Skipped",
                    "Denied",
                    "Suspended"
                ]>;
                verdict: import("effect/Schema").Literals<readonly [
                    "succeeded",
                    "failed",
                    "none"
                ]>;
                used: import("effect/Schema").Boolean;
                value: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
                error: import("effect/Schema").optionalKey<import("effect/Schema").Struct<{
                    readonly _tag: import("effect/Schema").String;
                    readonly message: import("effect/Schema").String;
                    readonly details: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
                }>>;
                editedParams: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
                denial: import("effect/Schema").optionalKey<import("effect/Schema").String>;
                shared: import("effect/Schema").optionalKey<import("effect/Schema").Literal<true>>;
                attempts: import("effect/Schema").Int;
                effects: import("effect/Schema").$Array<import("effect/Schema").Struct<{
                    readonly key: import("effect/Schema").String;
                    readonly state: import("effect/Schema").Literals<readonly [
                        "committed",
                        "compensated",
                        "compensationFailed",
                        "unknown"
                    ]>;
                    readonly unexplained: import("effect/Schema").optionalKey<import("effect/Schema").Literal<true>>;
                    readonly refused: import("effect/Schema").optionalKey<import("effect/Schema").Literal<true>>;
                    readonly error: import("effect/Schema").optionalKey<import("effect/Schema").String>;
                }>>;
                stoppedBy: import("effect/Schema").optionalKey<import("effect/Schema").Struct<{
                    readonly source: import("effect/Schema").Literals<readonly [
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
                    readonly call: import("effect/Schema").optionalKey<import("effect/Schema").String>;
                    readonly reason: import("effect/Schema").String;
                }>>;
                leftBehind: import("effect/Schema").Boolean;
                endUnseen: import("effect/Schema").optionalKey<import("effect/Schema").Literal<true>>;
                afterStop: import("effect/Schema").optionalKey<import("effect/Schema").Struct<{
                    readonly _tag: import("effect/Schema").String;
                    readonly message: import("effect/Schema").String;
                    readonly details: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
                }>>;
                cleanup: import("effect/Schema").optionalKey<import("effect/Schema").String>;
                output: import("effect/Schema").optionalKey<import("effect/Schema").String>;
                late: import("effect/Schema").optionalKey<import("effect/Schema").$Array<import("effect/Schema").Int>>;
                budget: import("effect/Schema").optionalKey<import("effect/Schema").Struct<{
                    readonly name: import("effect/Schema").String;
                    readonly limit: import("effect/Schema").Number;
                    readonly used: import("effect/Schema").Number;
                    readonly asked: import("effect/Schema").Number;
                }>>;
                startedAt: import("effect/Schema").optionalKey<import("effect/Schema").Number>;
                settledAt: import("effect/Schema").Number;
                calls: import("effect/Schema").optionalKey<import("effect/Schema").$Array<import("effect/Schema").suspend<import("effect/Schema").Codec<import("released:@toolscope/core/Format").InnerCallReport, import("released:@toolscope/core/Format").InnerCallReport, never, never>>>>;
            }>>;
            readonly nodes: import("effect/Schema").$Array<import("effect/Schema").Struct<{
                readonly node: import("effect/Schema").String;
                readonly policy: import("effect/Schema").Literals<readonly [
                    "all",
                    "advisory",
                    "quorum",
                    "firstSuccess",
                    "settled",
                    "atomic",
                    "deadline"
                ]>;
                readonly decision: import("effect/Schema").Literals<readonly [
                    "succeeded",
                    "failed",
                    "some",
                    "none",
                    "stopped",
                    "skipped",
                    "suspended"
                ]>;
                readonly decidedBy: import("effect/Schema").Union<readonly [
                    import("effect/Schema").$Array<import("effect/Schema").String>,
                    import("effect/Schema").Literals<readonly [
                        "deadline",
                        "grace",
                        "stop"
                    ]>
                ]>;
                readonly error: import("effect/Schema").optionalKey<import("effect/Schema").Struct<{
                    readonly _tag: import("effect/Schema").String;
                    readonly message: import("effect/Schema").String;
                    readonly details: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
                }>>;
            }>>;
            readonly drained: import("effect/Schema").Boolean;
            readonly drainMillis: import("effect/Schema").Number;
            readonly budget: import("effect/Schema").$Record<import("effect/Schema").String, import("effect/Schema").Struct<{
                readonly limit: import("effect/Schema").Number;
                readonly used: import("effect/Schema").Number;
                readonly reserved: import("effect/Schema").Number;
            }>>;
            readonly questions: import("effect/Schema").$Array<import("effect/Schema").Struct<{
                readonly id: import("effect/Schema").String;
                readonly runId: import("effect/Schema").String;
                readonly call: import("effect/Schema").String;
                readonly tool: import("effect/Schema").String;
                readonly kind: import("effect/Schema").Literals<readonly [
                    "question",
                    "approval"
                ]>;
                readonly prompt: import("effect/Schema").String;
                readonly schema: import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>;
                readonly params: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
                readonly effectiveParams: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
                readonly warning: import("effect/Schema").optionalKey<import("effect/Schema").String>;
                readonly approver: import("effect/Schema").optionalKey<import("effect/Schema").Literal<"reviewer">>;
                readonly state: import("effect/Schema").Literals<readonly [
                    "open",
                    "answered",
                    "denied",
                    "expired",
                    "withdrawn"
                ]>;
                readonly askedAt: import("effect/Schema").Number;
                readonly expiresAt: import("effect/Schema").optionalKey<import("effect/Schema").Number>;
                readonly by: import("effect/Schema").optionalKey<import("effect/Schema").String>;
                readonly answer: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
                readonly reason: import("effect/Schema").optionalKey<import("effect/Schema").String>;
            }>>;
            readonly journalRefused: import("effect/Schema").optionalKey<import("effect/Schema").String>;
        }>;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"session.opened">;
    } & {
        readonly program: import("effect/Schema").optionalKey<import("effect/Schema").Literal<true>>;
        readonly fromLog: import("effect/Schema").optionalKey<import("effect/Schema").Literal<true>>;
        readonly budget: import("effect/Schema").$Record<import("effect/Schema").String, import("effect/Schema").Struct<{
            readonly limit: import("effect/Schema").Number;
            readonly used: import("effect/Schema").Number;
            readonly reserved: import("effect/Schema").Number;
        }>>;
        readonly limits: import("effect/Schema").Struct<{
            readonly concurrency: import("effect/Schema").optionalKey<import("effect/Schema").Int>;
            readonly tools: import("effect/Schema").optionalKey<import("effect/Schema").$Record<import("effect/Schema").String, import("effect/Schema").Int>>;
            readonly resources: import("effect/Schema").optionalKey<import("effect/Schema").$Record<import("effect/Schema").String, import("effect/Schema").Int>>;
            readonly loop: import("effect/Schema").optionalKey<import("effect/Schema").Int>;
            readonly retryRatio: import("effect/Schema").optionalKey<import("effect/Schema").Number>;
        }>;
        readonly inside: import("effect/Schema").optionalKey<import("effect/Schema").Struct<{
            readonly run: import("effect/Schema").String;
            readonly call: import("effect/Schema").String;
            readonly attempt: import("effect/Schema").Int;
        }>>;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"session.replanned">;
    } & {
        readonly reason: import("effect/Schema").String;
        readonly despite: import("effect/Schema").$Array<import("effect/Schema").String>;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"session.overridden">;
    } & {
        readonly leftBehind: import("effect/Schema").$Array<import("effect/Schema").String>;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"session.failuresForgotten">;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"session.closed">;
    } & {
        readonly cohorts: import("effect/Schema").Int;
        readonly budget: import("effect/Schema").$Record<import("effect/Schema").String, import("effect/Schema").Struct<{
            readonly limit: import("effect/Schema").Number;
            readonly used: import("effect/Schema").Number;
            readonly reserved: import("effect/Schema").Number;
        }>>;
    }>,
    import("effect/Schema").Struct<{
        readonly toolscope: import("effect/Schema").Literal<1>;
        readonly session: import("effect/Schema").String;
        readonly run: import("effect/Schema").String;
        readonly epoch: import("effect/Schema").Int;
        readonly seq: import("effect/Schema").Int;
        readonly time: import("effect/Schema").Number;
        readonly type: import("effect/Schema").Literal<"journal.dropped">;
    } & {
        readonly count: import("effect/Schema").Int;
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
    readonly params?: Json;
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
    readonly shared?: true;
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
