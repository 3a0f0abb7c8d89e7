/**
 * The **zoo** contains honest and hostile tools that are scripted by data. The *parameters* of a zoo tool define its behaviour. So a complete
 * plan, including the behaviour of every tool, is plain JSON in the plan format, which you can print, shrink and replay.
 *
 * A zoo tool records everything that it does in the {@link Ledger.Current | ledger}. It uses Effect's clock, even as a promise tool, so it works
 * with `TestClock`. It touches nothing outside: to *commit* only means to write a record.
 *
 * @category Make hostile input
 * @since 0.1.0
 */
import { Attempt, type Budget, Contract, Plan, type Session, Tool } from "@toolscope/core"
import * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as subagent from "./internal/zoo/agent.ts"
import * as catalogue from "./internal/zoo/animals.ts"
import * as behaviour from "./internal/zoo/behaviour.ts"
import { makeEffectHandler, makePromiseHandler } from "./internal/zoo/perform.ts"
import * as undoAndProbe from "./internal/zoo/undo.ts"

/**
 * The behaviour of one attempt.
 *
 * - `after`: a delay, in milliseconds or as text. Default: none, in the same tick
 * - `then`: how the attempt ends (`answer`, `refuse`, `fail`, `die`, `throw`, `interrupt`, `malformed`, `twice`, `flood`, `never`), or what it
 *   does first (`commit`, `gate`, `ask`, `beside`, `detach`, `block`) before it continues with `next` (default: `answer`)
 * - `value`: the answer. Default: the path of the call and the number of the attempt, `"/a#1"`
 * - `items`: the number of texts in the answer of `flood`. `for`: how long `block` blocks, or the delay before detached work commits
 * - `does`: the step that runs at the `gate` (default: `commit`; limited by `timeout`), `beside` the next step, or as detached work
 * - `deaf`: ignores a stop (an Effect is uninterruptible, a promise ignores its signal)
 * - `onStop`: the reaction to a stop, after a delay: `end` (default), `commit`, go to the `gate`, `fail`, `die` or `never` end. A promise can
 *   also `answer`
 * - `cleanup`: a finalizer in the scope of the attempt, which runs after the handler: after a delay, `end`, go to the `gate`, `die` or `never`
 *   end. Only for Effects
 * - `spend`: the cost that the attempt reports when it starts
 * - `undo`: how its effects are undone: after a delay, `end`, `fail`, `die` or `never` end; `deaf` succeeds but cannot be interrupted. `probe`:
 *   what the probe answers: after a delay, `tell` the truth (default), `yes`, `no`, `fail`, `die` or `never` answer
 *
 * | `then` | the tool |
 * | --- | --- |
 * | `answer` | answers with `value`. Default: its path and attempt, such as `"/a#1"` |
 * | `refuse` | fails with `Refused`: nothing happened |
 * | `fail` | fails with `Broken`, which leaves open what happened |
 * | `die` | dies; a promise rejects |
 * | `throw` | throws; without `after`, before the handler has returned |
 * | `interrupt` | interrupts itself; a promise rejects with an `AbortError` |
 * | `malformed` | answers with a value that its schema forbids |
 * | `twice` | answers twice |
 * | `flood` | answers with `items` texts (default 10,000) |
 * | `never` | hangs |
 * | `commit` | changes something: it records that in the ledger |
 * | `gate` | runs the step `does` inside `Commit.run`. Default: `commit`. `timeout` limits it |
 * | `ask` | asks a person for a number: `times` questions at once, each with the time limit `expires`. After a denial the tool continues, or ends if `must` is `true` |
 * | `beside` | runs the steps `does` and `next` in parallel |
 * | `detach` | starts the step `does`, or a commit after `for`, and does not wait for it |
 * | `block` | blocks the event loop `for` some real time |
 *
 * @example
 * ```ts
 * import { Zoo } from "@toolscope/testing"
 * import * as Schema from "effect/Schema"
 *
 * const commits = Schema.decodeUnknownSync(Zoo.Behaviour)({ after: "20 millis", then: "commit" })
 * console.log(commits) // => { after: '20 millis', then: 'commit' }
 * ```
 *
 * @category Schemas
 * @since 0.1.0
 */
export const Behaviour = behaviour.Behaviour

/**
 * @since 0.1.0
 */
export type Behaviour = behaviour.Behaviour

/**
 * The parameters of a zoo tool: one {@link Behaviour} for all attempts, or a list with one for each (`{ attempts: [first, second] }`). Further
 * attempts repeat the last one.
 *
 * @category Schemas
 * @since 0.1.0
 */
export const Script = behaviour.Script

/**
 * @since 0.1.0
 */
export type Script = behaviour.Script

export {
  /**
   * A typed error that leaves open what happened.
   *
   * @since 0.1.0
   */
  Broken,
  /**
   * A typed error after which nothing has happened, according to the contract of `keyed` and others.
   *
   * @since 0.1.0
   */
  Refused
} from "./internal/zoo/behaviour.ts"

/**
 * A tool whose parameters are its behaviour.
 *
 * @since 0.1.0
 */
export interface ZooTool<out Name extends string = string> extends Tool.Tool<
  Name,
  Script,
  Schema.Json,
  behaviour.Refused | behaviour.Broken,
  never
> {}

/**
 * @since 0.1.0
 */
export interface Options {
  /** The kind of the handler. Default `"effect"`. */
  readonly drives?: "effect" | "promise"
  readonly description?: string
  readonly timeout?: Duration.Input
  readonly retry?: number
  /** The declared maximum cost of an attempt. `spend` in a behaviour may exceed it. */
  readonly cost?: Budget.Amounts
  /** When a person must approve a call before it starts. Default `"never"`. */
  readonly approval?: "always" | "byContract" | "never"
}

/**
 * Creates a tool whose parameters define its behaviour. The contract may be honest or a lie.
 *
 * @example
 * ```ts
 * import { Contract, Fanout, Plan } from "@toolscope/core"
 * import { Ledger, Zoo } from "@toolscope/testing"
 * import * as Effect from "effect/Effect"
 *
 * const Book = Zoo.tool("book", Contract.irreversible)
 * const plan = Plan.call(Book, { after: "5 millis", then: "commit", next: { then: "fail" } })
 * const ledger = Ledger.memory()
 * const run = Effect.flip(Fanout.run(plan)).pipe(Effect.provideService(Ledger.Current, ledger))
 * console.log(String((await Effect.runPromise(run)).message)) // => EssentialFailed (/: / attempt 1 failed)
 * console.log(ledger.records.map(({ what }) => what)) // => [ 'began', 'committed', 'ended' ]
 * ```
 *
 * @category Make hostile input
 * @since 0.1.0
 */
export const tool = <const Name extends string>(
  name: Name,
  contract: Contract.Contract,
  options: Options = {}
): ZooTool<Name> => {
  const { drives = "effect", ...rest } = options
  const common = { parameters: Script, success: Schema.Json, contract, ...rest }
  return drives === "promise"
    ? Tool.fromPromise(name, { ...common, execute: makePromiseHandler(contract) })
    : Tool.make(name, {
        ...common,
        failure: Schema.Union([behaviour.Refused, behaviour.Broken]),
        handler: makeEffectHandler(contract, currentAttempt)
      })
}

/**
 * The script of a sub-agent: see {@link agent}.
 *
 * @category Schemas
 * @since 0.1.0
 */
export const AgentScript = subagent.AgentScript

/**
 * @since 0.1.0
 */
export type AgentScript = subagent.AgentScript

/**
 * Creates a sub-agent, whose handler runs a plan as `does` says: `fanout` waits for it, `letsGo` does not wait, and `session` runs it in a
 * session of its own and replans after 10 ms. `replan` asks the session `around` it for another fan-out, which must be refused, and `cancel` asks that
 * session to stop everything. With `strict`, the sub-agent fails if its plan does. Plans are documents that call `tools`.
 *
 * @example
 * ```ts
 * import { Contract, Fanout, Plan } from "@toolscope/core"
 * import { Zoo } from "@toolscope/testing"
 * import * as Effect from "effect/Effect"
 *
 * const Agent = Zoo.agent("agent", Contract.readOnly, { tools: [Zoo.tools.reads] })
 * const plan = { toolscope: 1, plan: { all: [{ id: "x", call: "reads", params: { then: "answer" } }] } }
 * const answer = Fanout.run(Plan.all({ a: Plan.call(Agent, { does: "fanout", plan }) }))
 * console.log(await Effect.runPromise(answer)) // => { a: '/a#1' }
 * ```
 *
 * @category Make hostile input
 * @since 0.1.0
 */
export const agent = <const Name extends string>(
  name: Name,
  contract: Contract.Contract,
  options: {
    readonly tools: ReadonlyArray<Tool.Any>
    readonly around?: () => Session.Session | undefined
    readonly cost?: Budget.Amounts
  }
): Tool.Tool<Name, AgentScript, Schema.Json, behaviour.Broken, never> => {
  const { around = () => undefined, tools, ...rest } = options
  return Tool.make(name, {
    parameters: AgentScript,
    success: Schema.Json,
    failure: behaviour.Broken,
    contract,
    ...rest,
    handler: subagent.makeAgentHandler(tools, around)
  })
}

/**
 * Creates a composite tool that lists `tools`, and follows the same script as {@link agent}. With `atomic`, it runs its `plan` and then the `second` one in
 * an atomic scope. `regrets` runs them in parallel and then fails the scope, and `races` lets two scopes race.
 *
 * In a stored session, set `ordered: true`, so that a hostile scheduler cannot swap parallel branches on replay.
 * `regrets` runs the second plan in a nested scope, and the scopes of `races` run the plans in opposite orders.
 *
 * @example
 * ```ts
 * import { Fanout, Plan } from "@toolscope/core"
 * import { Zoo } from "@toolscope/testing"
 * import * as Effect from "effect/Effect"
 *
 * const Steps = Zoo.composite("steps", [Zoo.tools.undoable])
 * const plan = { toolscope: 1, plan: { call: "undoable", params: { then: "commit" } } }
 * const error = await Effect.runPromise(Effect.flip(Fanout.run(Plan.call(Steps, { does: "regrets", plan, strict: true }))))
 * console.log(Fanout.reportOf(error)?.calls[0]?.effects.map(({ state }) => state)) // => [ 'compensated', 'compensated' ]
 * ```
 *
 * @category Make hostile input
 * @since 0.2.0
 */
export const composite = <const Name extends string>(
  name: Name,
  tools: ReadonlyArray<Tool.Any>
): Tool.Tool<Name, AgentScript, Schema.Json, behaviour.Broken, never> =>
  Tool.composite(name, {
    tools,
    parameters: AgentScript,
    success: Schema.Json,
    failure: behaviour.Broken,
    handler: subagent.makeAgentHandler(tools, () => undefined)
  })

/** The handler is called on the fiber of its attempt. */
const currentAttempt = (): Attempt.Attempt => Context.get(Fiber.getCurrent()!.context, Attempt.Current)!

/**
 * The `compensate` of zoo contracts. Undoes an effect as the parameters of its call say, and records that in the ledger.
 *
 * @category Make hostile input
 * @since 0.1.0
 */
export const compensate: Contract.Compensate = undoAndProbe.compensate

/**
 * The `probe` of zoo contracts. Answers as the parameters of the call say, by default with the truth from the ledger.
 *
 * @category Make hostile input
 * @since 0.1.0
 */
export const probe: Contract.Probe = undoAndProbe.probe

const keyedContract = Contract.make({
  effect: "additive",
  repeat: "keyed",
  failure: { Refused: "nothing" },
  interruption: "anywhere"
})
const guardedContract = Contract.make({ effect: "additive", interruption: "never" })
const failure = { Refused: "nothing" } as const
const marksContract = Contract.make({ effect: "additive", commit: "marked", repeat: "keyed", failure })
const marksGuardedContract = Contract.make({ effect: "additive", commit: "marked", failure, interruption: "never" })
const booksContract = Contract.compensable({ compensate: "atCommit", repeat: "keyed", failure })
const undoableContract = Contract.compensable({ compensate, failure })
const probedContract = Contract.make({ effect: "additive", commit: "marked", failure, compensate, probe })

/**
 * The tools of the {@link animals}. Each exists as an Effect tool and as a promise tool (`readsPromise`, …).
 *
 * - `reads`: only reads · `acts`: irreversible, never repeated · `keyed`: repeatable under its key, stops anywhere, `Refused` means that nothing
 *   happened · `guarded`: changes something, and is never interrupted
 * - `marks`: marks its commits, repeatable under its keys, `Refused` means that nothing happened · `marksGuarded`: marks its commits, and is
 *   never interrupted · `books`: marks its commits, and declares an undo for each · `undoable`: may act from its start, and can be undone ·
 *   `probed`: marks its commits, which can be undone, and looked up when in doubt
 *
 * @category Make hostile input
 * @since 0.1.0
 */
export const tools: { readonly [Name in catalogue.Keeper]: ZooTool<Name> } = {
  reads: tool("reads", Contract.readOnly),
  acts: tool("acts", Contract.irreversible),
  keyed: tool("keyed", keyedContract),
  guarded: tool("guarded", guardedContract),
  marks: tool("marks", marksContract),
  marksGuarded: tool("marksGuarded", marksGuardedContract),
  books: tool("books", booksContract),
  undoable: tool("undoable", undoableContract),
  probed: tool("probed", probedContract),
  readsPromise: tool("readsPromise", Contract.readOnly, { drives: "promise" }),
  actsPromise: tool("actsPromise", Contract.irreversible, { drives: "promise" }),
  keyedPromise: tool("keyedPromise", keyedContract, { drives: "promise" }),
  guardedPromise: tool("guardedPromise", guardedContract, { drives: "promise" }),
  marksPromise: tool("marksPromise", marksContract, { drives: "promise" }),
  marksGuardedPromise: tool("marksGuardedPromise", marksGuardedContract, { drives: "promise" }),
  booksPromise: tool("booksPromise", booksContract, { drives: "promise" }),
  undoablePromise: tool("undoablePromise", undoableContract, { drives: "promise" }),
  probedPromise: tool("probedPromise", probedContract, { drives: "promise" })
}

/**
 * A named behaviour, the zoo tool that shows it, and a description in one sentence.
 *
 * @since 0.1.0
 */
export interface Animal extends catalogue.Animal {}

/**
 * Typical behaviours by name, for {@link call} and {@link node}. `shows` describes each.
 *
 * @category Make hostile input
 * @since 0.1.0
 */
export const animals: { readonly [Name in keyof typeof catalogue.animals]: Animal } = catalogue.animals

/**
 * Creates a call of the animal for a plan.
 *
 * @example
 * ```ts
 * import { Fanout, Plan } from "@toolscope/core"
 * import { Zoo } from "@toolscope/testing"
 * import * as Effect from "effect/Effect"
 *
 * const plan = Plan.firstSuccess({ deaf: Zoo.call(Zoo.animals.deafNever), quick: Zoo.call(Zoo.animals.answers) })
 * console.log(await Effect.runPromise(Fanout.run(plan, { drain: "10 millis" }))) // => /quick#1
 * ```
 *
 * @category Make hostile input
 * @since 0.1.0
 */
export const call = (animal: Animal): Plan.Plan<Schema.Json, behaviour.Refused | behaviour.Broken> => {
  const { does, retry, timeout, tool } = animal
  return Plan.call(tools[tool], does, {
    ...(timeout === undefined ? {} : { timeout: timeout as Duration.Input }),
    ...(retry === undefined ? {} : { retry })
  })
}

/**
 * Creates a call of the animal as a node of the plan format. Decode it with {@link tools}.
 *
 * @category Make hostile input
 * @since 0.1.0
 */
export const node = (animal: Animal): { readonly [key: string]: Schema.Json } => {
  const { does, retry, timeout, tool } = animal
  return {
    call: tool,
    params: does as unknown as Schema.Json,
    ...(timeout === undefined ? {} : { timeout }),
    ...(retry === undefined ? {} : { retry })
  }
}
