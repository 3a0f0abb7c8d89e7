/**
 * A **contract** says what a tool does to the world, what its failure means, and how it stops.
 *
 * Every tool has a contract. A tool from elsewhere that comes without one gets the most careful, {@link unknown}.
 *
 * @since 0.1.0
 */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"
import type { ContractData, FailureMeaning } from "./Format.ts"
import * as Evidence from "./internal/data/evidence.ts"
import { defined, text } from "./internal/data/json.ts"
import { isOwnRefusal } from "./internal/data/refusal.ts"
import { isReturnedLoss } from "./internal/data/returnedFailure.ts"

export type { FailureMeaning } from "./Format.ts"

/**
 * One effect of a call, as its undo and its probe see it.
 *
 * @since 0.1.0
 */
export interface Done<out A = unknown, out P = unknown> {
  /** The idempotency key that the effect itself was given. */
  readonly key: string
  /**
   * `key` as a UUID: the `requestId` of the effect.
   *
   * @since 0.4.0
   */
  readonly requestId: string
  /** The parameters of the call. They are typed if `compensate` and `probe` are options of the tool. */
  readonly params: P
  /**
   * The result of the effect. `None` if it gave none, so that it may not have happened. For a tool that commits at
   * start, this is the value of the call.
   */
  readonly value: Option.Option<A>
}

/**
 * Undoes one effect, by its key. It must work if nothing had happened, and if it runs again after a crash. If it fails,
 * the report says `compensationFailed`.
 *
 * The undo of a call in a child run uses the services and references, such as the `ConfigProvider`, that the handler
 * provided to that run. After a restart, it may have only those of the outer fan-out.
 *
 * A call that was left behind is undone once it has ended. If another process has continued its durable program
 * meanwhile, that process undoes the change without waiting, and the first process repeats the undo when the call ends.
 * If the first process dies before that, check the calls with `leftBehind: true` yourself.
 *
 * @since 0.1.0
 */
export type Compensate = (done: Done) => Effect.Effect<unknown, unknown>

/**
 * Finds out, by its key, whether an effect happened. If the probe fails, the effect stays `unknown`. Before `false`
 * lets a model or a recovery repeat the call, Toolscope waits for the contract's `landsWithin`, and asks again.
 *
 * @since 0.1.0
 */
export type Probe = (done: Done) => Effect.Effect<boolean, unknown>

interface Common {
  /**
   * The thing that the tool uses, for example a file: a name, or a function that returns the name for the parameters of
   * a call. Calls that change the same resource run one after the other. A session can set another limit.
   *
   * Within a plan, calls on one resource keep their order if one of them changes it:
   *
   * - Adjacent readers run together. A writer runs alone.
   * - A call keeps its place through its approval, its rate limit and its retries, until it ends or its handler waits
   *   for a person or a child run.
   * - Calls behind it take no permit, and ask for their approvals at once. Their deadline pauses while only approvals
   *   hold them back.
   * - A call that `stagger` holds back takes its place when it is needed, behind the others.
   * - A call that was left behind gives up its place, and may still act. Its outcome is `Unknown`.
   * - A resource in `limits.resources` has only that limit, and no order.
   */
  readonly resource?: string | ((params: any) => string | undefined)
  /** Whether the tool reaches outside systems. Toolscope only shows it. */
  readonly openWorld?: boolean
  /**
   * The source of the contract: the person who composes the tools, a hint of a foreign server, or nobody (`default`).
   */
  readonly asserted: "operator" | "hint" | "default"
  /** Set by `Tool.composite`: the contract follows from those of the tools that the tool calls. */
  readonly composite?: true
}

/**
 * The tool only reads. Toolscope may stop it anywhere and repeat it freely.
 *
 * @since 0.1.0
 */
export interface Reading extends Common {
  readonly effect: "none"
}

/**
 * The tool changes the world.
 *
 * @since 0.1.0
 */
export interface Acting extends Common {
  /** Whether the tool adds, changes or removes something. */
  readonly effect: "additive" | "mutating" | "destructive"
  /**
   * Whether Toolscope may try again after an attempt that may have changed something. `"natural"`: yes, because the
   * same parameters lead to the same state. `"keyed"`: yes, under the same idempotency key. `"never"` (default): no.
   */
  readonly repeat: "natural" | "keyed" | "never"
  /**
   * Set for an MCP tool: the parameter that carries its idempotency key. `false` if the tool is `"keyed"` and its configuration names none, so
   * that a model's repeat is held.
   *
   * @since 0.4.0
   */
  readonly key?: string | false
  /**
   * When a stopped call can have changed something. `"atStart"` (default): as soon as it has started. `"marked"`: only
   * once it has passed the gate, because the handler changes the world only inside `Commit.run`.
   */
  readonly commit: "atStart" | "marked"
  /**
   * The meaning of a typed error for the effect. Default `"maybe"`.
   *
   * Parallel branches and finalizers can make a handler fail with several errors. Toolscope then assumes that the call
   * may have changed something, unless `failure` says "nothing" for every error. The report shows one error, preferably
   * one that may have changed something.
   */
  readonly failure: FailureMeaning
  /**
   * Where a stop may interrupt the handler: `"anywhere"`; `"beforeCommit"` (default), until it has passed its gate; or
   * `"never"`, in which case the handler learns of the stop and Toolscope waits for it.
   *
   * - A handler that is `Effect.uninterruptible` as a whole keeps its value. If more steps follow that region, as in
   *   every toolkit of `effect/ai`, Effect interrupts the handler between them. To keep the value there, declare
   *   `interruption: "never"`.
   * - Finalizers get the time `drain`, counted from the end of the handler. If they take longer, the attempt is left
   *   behind, but its answer counts.
   * - Promises cannot be interrupted. Whatever this field says, Toolscope aborts a promise tool's signal, and waits.
   */
  readonly interruption: "anywhere" | "beforeCommit" | "never"
  /** Undoes one effect of the tool. `"atCommit"`: each `Commit.run` brings its own undo. Default: effects stay. */
  readonly compensate?: Compensate | "atCommit"
  /** Finds out whether an effect in doubt has happened. Default: an effect in doubt stays `unknown`. */
  readonly probe?: Probe
  /**
   * Says which errors are answers of the service, such as a declined card. Their changes stay `unknown` in the report,
   * but hold nothing back and page nobody. Every other error then leaves its change in doubt, and so does one whose code
   * or status shows a lost answer. Default: no error is known to be an answer.
   *
   * @since 0.3.0
   */
  readonly isAnswer?: (error: any) => boolean
  /**
   * Says which change a call makes, in the whole application: the names of the parameters that decide it, such as
   * `["order"]`, or a function of the parameters and the chat's owner. A model's call is held while one with the same
   * identity is in doubt anywhere in the log, or has succeeded in its conversation. If the function throws, the call
   * fails before it acts. Default: calls are compared by all their parameters.
   *
   * @since 0.4.0
   */
  readonly identity?: ReadonlyArray<string> | ((params: any, owner: string | undefined) => string)
  /**
   * The tool takes effect at most once for each `identity` in the whole log. See {@link once}.
   *
   * @since 0.7.0
   */
  readonly once?: boolean
  /**
   * `false` lets a model repeat every call of this tool, as a shell needs. Default `true`.
   *
   * @since 0.4.0
   */
  readonly holdRepeats?: boolean
  /**
   * How long a request may still take effect after its answer was lost. Only a later "no" of the probe lets a model or
   * a recovery repeat the call. Default 5 seconds.
   *
   * @since 0.4.0
   */
  readonly landsWithin?: Duration.Input
  /**
   * The reads that show whether a call has happened, such as `["search_tickets"]`. After a call that may have happened, such
   * a read first waits for `landsWithin`. Once the model has read its result, it may repeat the call once.
   *
   * Toolscope does not read that result, so a wrong query or an ignored hit makes a duplicate. For money, use a key or a probe.
   *
   * @since 0.6.0
   */
  readonly checkWith?: ReadonlyArray<string>
  /**
   * Overrides `asserted` on whether the tool is known to write, for tools whose contract Toolscope has derived.
   *
   * @internal
   */
  readonly writes?: boolean
}

/**
 * @since 0.1.0
 */
export type Contract = Reading | Acting

/**
 * Makes a contract. Fields that are absent or `undefined` get the default named at the field; `asserted` is `"operator"`.
 *
 * @example
 * ```ts
 * import { Contract } from "@toolscope/core"
 *
 * const book = Contract.make({ effect: "additive", repeat: "keyed", failure: { SoldOut: "nothing" } })
 * console.log(book.effect !== "none" && book.interruption) // => beforeCommit
 * ```
 *
 * @since 0.1.0
 */
export const make = (
  fields:
    | (Partial<Omit<Reading, "effect">> & { readonly effect: "none" })
    | (Partial<Omit<Acting, "effect">> & { readonly effect: Acting["effect"] })
): Contract =>
  fields.effect === "none"
    ? { asserted: "operator", ...defined(fields), effect: fields.effect }
    : {
        repeat: "never",
        commit: "atStart",
        failure: "maybe",
        interruption: "beforeCommit",
        asserted: "operator",
        ...defined(fields),
        effect: fields.effect
      }

/**
 * For tools that only read. Toolscope may stop them anywhere and repeat them freely, and their outcome is never
 * `Unknown`.
 *
 * @since 0.1.0
 */
export const readOnly: Contract = make({ effect: "none" })

/**
 * For tools that set a state, as a `PUT` does: the same parameters lead to the same result. Toolscope may stop them
 * anywhere and repeat them.
 *
 * @since 0.1.0
 */
export const idempotent: Contract = make({ effect: "mutating", repeat: "natural", interruption: "anywhere" })

/**
 * For tools whose effects `compensate` can undo. Their calls may stand in an `atomic`, and may race in a
 * `firstSuccess`. With `"atCommit"`, the handler passes `compensate` to each `Commit.run`.
 *
 * @example
 * ```ts
 * import { Contract } from "@toolscope/core"
 * import * as Effect from "effect/Effect"
 *
 * const hold = Contract.compensable({ compensate: ({ key }) => Effect.log(`release ${key}`) })
 * console.log(Contract.canUndo(hold), Contract.canUndo(Contract.irreversible)) // => true false
 * ```
 *
 * @since 0.1.0
 */
export const compensable = (options: {
  readonly compensate: Compensate | "atCommit"
  readonly probe?: Probe
  readonly repeat?: Acting["repeat"]
  readonly failure?: FailureMeaning
}): Contract =>
  make({ effect: "additive", commit: options.compensate === "atCommit" ? "marked" : "atStart", ...options })

/**
 * For tools that send, pay or delete. Toolscope never repeats them, and a stopped call may have acted as soon as it has
 * started.
 *
 * @since 0.1.0
 */
export const irreversible: Contract = make({ effect: "destructive" })

/**
 * For a write that must happen at most once for a thing, whoever asks, from any process: pay this order. `identity` names
 * the parameters that decide the thing, and `more` overrides the other fields of a destructive contract.
 *
 * | the first call | a second call |
 * | --- | --- |
 * | runs, or may still be undone | waits, at most for its own timeout |
 * | was refused, undone or released | runs |
 * | has happened | gets its result, if owner and parameters are equal and the log has it; otherwise `RepeatRefused` |
 * | may have happened | gets `RepeatRefused` until a probe or the inbox decides. An equal keyed call of that owner reuses the key for a day |
 *
 * No approval or message lifts the block, and nothing expires; `Inbox.release` allows one more write. Any error but a
 * `Refusal` counts as "may have happened", unless `isAnswer` or `failure` says otherwise. A decline that the handler returns
 * counts as paid. A call that is silent for 20 seconds may have acted.
 *
 * The call must run in a job, a chat, or a named conversation with a log. It is refused anywhere else, in an inline Effect,
 * and if a value of its identity is missing or empty. An `identity` function gets the owner of the chat or job; a named
 * conversation is an owner only for results and keys.
 *
 * - The tool's name is part of the identity, so renaming it, or changing the identity's values, forgets every write. Two ways
 *   to pay must call one tool, through `Tool.composite`. `1042` equals `"1042"`, and other spellings differ.
 * - The identity covers the whole log, so put the tenant and any period into it.
 * - A job replays its failure, even "try again later". Name it after the request, and retry under a new id.
 * - Atomic scopes that take identities in opposite order wait until a timeout, and both may fail. Sort the identities.
 * - A repeated saga repeats its steps that lack `once`.
 * - A `Log` of your own cannot tell a dead process from a slow one, so its call holds the identity until a release.
 * - In a test, use a session on `Log.memory()`, and advance the `TestClock` for a call that waits.
 *
 * @example
 * ```ts
 * import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
 * import { Effect, Schema } from "effect"
 *
 * let charges = 0
 * const Pay = Tool.make("pay", {
 *   parameters: Schema.Struct({ order: Schema.String }),
 *   contract: Contract.once(["order"]),
 *   handler: () => Effect.sync(() => `receipt ${++charges}`)
 * })
 * const pay = (request: string) => Fanout.call(Pay, { order: "2077" }).pipe(Session.resumable(request))
 * const both = Effect.all([pay("click-1"), pay("click-2")], { concurrency: 2 })
 * console.log(await Effect.runPromise(Effect.provide(both, Log.layerMemory))) // => [ 'receipt 1', 'receipt 1' ]
 * ```
 *
 * @since 0.7.0
 */
export const once = (
  identity: NonNullable<Acting["identity"]>,
  more: Partial<Omit<Acting, "identity" | "once">> = {}
): Contract => make({ effect: "destructive", ...defined(more), identity, once: true })

/**
 * For a tool that sends one request that must not be doubled, such as a message or a ticket. After a plain refusal
 * ({@link isPlainRefusal}), a model may try again. After a timeout or a 5xx, a person decides, or the model looks with
 * `checkWith`. `more` overrides the fields of this destructive contract.
 *
 * @since 0.7.0
 */
export const request = (more: Partial<Acting> = {}): Contract =>
  make({ effect: "destructive", isAnswer: isPlainRefusal, ...defined(more) })

/**
 * For a tool that acts on a workspace, where trying again is ordinary work: a shell, a browser, a file edit. A model may
 * repeat any call, and commands run in its order. `more` overrides the fields of this destructive contract.
 *
 * - Other tools, including reads, wait for a command only if they have `resource: "commands"` too.
 * - Users wait for each other if they share one result of the AI SDK's `toolscope()`.
 * - A failed command alerts nobody, unless its error shows a lost response, such as a timeout or a 5xx.
 * - An abandoned command alerts a person. Until it ends, the commands of later responses are refused; those of its own
 *   response still run.
 *
 * @since 0.7.0
 */
export const command = (more: Partial<Acting> = {}): Contract =>
  make({ effect: "destructive", holdRepeats: false, resource: "commands", isAnswer: always, ...defined(more) })

/** One function for all commands, so that equal contracts compare as equal. */
const always = (): boolean => true

/**
 * For tools from elsewhere that declare nothing: destructive, never repeated, and a call may have acted as soon as it
 * has started.
 *
 * @since 0.1.0
 */
export const unknown: Contract = make({ effect: "destructive", openWorld: true, asserted: "default" })

/**
 * Whether an attempt may have changed something as soon as it has started.
 *
 * @since 0.1.0
 */
export const actsAtStart = (contract: Contract): boolean => contract.effect !== "none" && contract.commit === "atStart"

/**
 * Whether an effect that ended with this error may have happened.
 *
 * @since 0.1.0
 */
export const mayHaveActed = (contract: Contract, error: unknown): boolean => {
  if (contract.effect === "none" || isOwnRefusal(error)) return false
  if (isReturnedLoss(error)) return true
  const meaning = contract.failure
  if (typeof meaning === "string") return meaning === "maybe"
  const tag = text(error, "_tag")
  return !(tag !== undefined && Object.hasOwn(meaning, tag) && meaning[tag] === "nothing")
}

/**
 * Whether the data of an error, or of its causes, shows that a service has refused a request: HTTP 4xx other than 408,
 * 409 and 499, also in AWS's `$metadata`; the SQLSTATE classes 22, 23, 42 and P0; a constraint of SQLite; Prisma's P2002,
 * P2003 and P2025; or an SMTP rejection. It also accepts ECONNREFUSED, ENOTFOUND and EAI_AGAIN, but only in the unwrapped error of `fetch`: a client
 * that retries reports them after its service has acted and crashed.
 *
 * A status is no refusal if the error shows a redirect or a retry, because the earlier request may have acted. Neither is
 * Stripe's 429, whose client retries without showing it.
 *
 * Use it as the `isAnswer` of a tool that makes one request. It says nothing about the earlier requests of a handler.
 *
 * @example
 * ```ts
 * import { Contract } from "@toolscope/core"
 *
 * console.log(Contract.isPlainRefusal({ cause: { status: 402 } }), Contract.isPlainRefusal({ status: 502 })) // => true false
 * ```
 *
 * @since 0.4.0
 */
export const isPlainRefusal = (error: unknown): boolean => Evidence.isPlainRefusal(error)

/**
 * Whether a further attempt may follow. `acted` says whether the attempts before it may have changed something.
 *
 * @since 0.1.0
 */
export const mayRepeat = (contract: Contract, acted: boolean): boolean =>
  !acted || contract.effect === "none" || contract.repeat !== "never"

/**
 * Whether a retry can ever be allowed. If not, Toolscope refuses a plan that asks for one.
 *
 * @since 0.1.0
 */
export const canRetry = (contract: Contract): boolean =>
  contract.effect === "none" ||
  contract.repeat !== "never" ||
  contract.commit === "marked" ||
  (typeof contract.failure === "string"
    ? contract.failure === "nothing"
    : Object.values(contract.failure).includes("nothing"))

/**
 * Whether the call may run at the same time as its siblings in a `firstSuccess`, where only one result is kept.
 *
 * @since 0.1.0
 */
export const canOverlap = (contract: Contract): boolean => canUndo(contract)

/**
 * Whether everything that the tool does can be undone. Also `true` for a tool that only reads.
 *
 * @since 0.1.0
 */
export const canUndo = (contract: Contract): boolean => contract.effect === "none" || contract.compensate !== undefined

/**
 * Says what contradicts itself in a contract, for people, or returns `undefined`.
 *
 * @since 0.1.0
 */
export const contradiction = (contract: Contract): string | undefined =>
  contract.effect !== "none" && contract.compensate === "atCommit" && contract.commit !== "marked"
    ? 'compensate "atCommit" requires commit "marked"'
    : undefined

const Asserted = Schema.Literals(["operator", "hint", "default"])
const Meaning = Schema.Literals(["nothing", "maybe"])

/**
 * The schema of a contract in journals and reports. Functions appear as `"custom"`.
 *
 * @since 0.1.0
 */
export const Data = Schema.Struct({
  effect: Schema.Literals(["none", "additive", "mutating", "destructive"]),
  repeat: Schema.optionalKey(Schema.Literals(["natural", "keyed", "never"])),
  key: Schema.optionalKey(Schema.Union([Schema.String, Schema.Literal(false)])),
  commit: Schema.optionalKey(Schema.Literals(["atStart", "marked"])),
  failure: Schema.optionalKey(Schema.Union([Meaning, Schema.Record(Schema.String, Meaning)])),
  interruption: Schema.optionalKey(Schema.Literals(["anywhere", "beforeCommit", "never"])),
  compensate: Schema.optionalKey(Schema.Literals(["custom", "atCommit"])),
  probe: Schema.optionalKey(Schema.Literal("custom")),
  resource: Schema.optionalKey(Schema.String),
  openWorld: Schema.optionalKey(Schema.Boolean),
  asserted: Asserted,
  composite: Schema.optionalKey(Schema.Literal(true))
}) satisfies Schema.Codec<ContractData>

/**
 * A contract in journals and reports.
 *
 * @since 0.1.0
 */
export type Data = ContractData

/**
 * Turns a contract into data.
 *
 * @since 0.1.0
 */
export const toData = (contract: Contract): Data => {
  // the log stores what follows from these fields, so adding one changes no stored contract
  const judging = ["isAnswer", "identity", "once", "holdRepeats", "landsWithin", "checkWith", "writes"] as const
  const { resource, ...others } = Struct.omit(contract as Acting, judging) as Contract
  const named = defined({ resource: shown(resource) })
  if (others.effect === "none") return { ...others, ...named }
  const { compensate, probe, ...rest } = others
  return { ...rest, ...named, ...defined({ compensate: shown(compensate), probe: shown(probe) }) }
}

/**
 * Rebuilds a contract from stored data, which holds no functions. The rebuilt `probe` always dies. A custom
 * `compensate` calls `undo`, and dies if it gets no Effect.
 *
 * @internal
 */
export const fromData = (
  data: Data,
  undo?: (done: Done) => Effect.Effect<unknown, unknown, unknown> | undefined
): Contract =>
  ({
    ...data,
    ...(data.compensate === "custom" && { compensate: (done: Done) => undo?.(done) ?? lost() }),
    ...(data.probe !== undefined && { probe: lost })
  }) as Contract

const lost = () =>
  Effect.die(
    new Error("the program no longer makes this call, so it cannot undo its effects or look them up: do that by hand")
  )

const shown = <T>(field: T) =>
  (typeof field === "function" ? "custom" : field) as T extends (...args: never) => unknown ? "custom" : T

/** The presets that need no options. */
const presets = { readOnly, idempotent, irreversible } as const

const kinds = { request, command } as const

/**
 * A contract as an operator writes it in a configuration file: the name of a preset, or the fields that differ from
 * {@link irreversible}. With `kind`, they differ from {@link request} or {@link command} instead.
 *
 * @since 0.1.0
 */
export const Operator = Schema.Union([
  Schema.Literals(["readOnly", "idempotent", "irreversible", "request", "command"]),
  Schema.Struct({
    kind: Schema.optionalKey(Schema.Literals(["request", "command"])),
    effect: Schema.optionalKey(Data.fields.effect),
    repeat: Data.fields.repeat,
    failure: Data.fields.failure,
    interruption: Data.fields.interruption,
    resource: Data.fields.resource,
    openWorld: Data.fields.openWorld
  })
])

/**
 * Makes the contract that an operator wrote.
 *
 * @since 0.1.0
 */
export const fromOperator = (operator: typeof Operator.Type): Contract => {
  if (operator === "request" || operator === "command") return kinds[operator]()
  if (typeof operator === "string") return presets[operator]
  const { effect = "destructive", kind, ...rest } = operator
  const { openWorld, resource } = rest
  if (effect === "none") return make({ effect, ...defined({ resource, openWorld }) })
  return (kind === undefined ? make : kinds[kind])({ effect, ...rest })
}
