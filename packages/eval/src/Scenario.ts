/**
 * A scenario is data: the behaviour of hostile tools, the calls of each turn, the time of the abort, and the answers.
 *
 * A scenario never prescribes how a runner works, only what must be true afterwards.
 *
 * @category Run the eval
 * @since 0.1.0
 */
import * as Schema from "effect/Schema"
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { fileOf } from "./internal/files.ts"
import { capabilities } from "./internal/runnerChecks.ts"

const Millis = Schema.Number.check(Schema.isBetween({ minimum: 0, maximum: 60_000 }))

/**
 * The behaviour of a tool in each attempt.
 *
 * @category Schemas
 * @since 0.1.0
 */
export const Behaviour = Schema.Struct({
  /** Milliseconds until an attempt ends, or `"never"`. */
  after: Schema.Union([Millis, Schema.Literal("never")]),
  /** How an attempt ends. With `timeOut`, it throws the `TimeoutError` of its own request. Default: `answer`. */
  then: Schema.optionalKey(Schema.Literals(["answer", "malformed", "fail", "timeOut"])),
  /** This many first attempts fail. */
  failures: Schema.optionalKey(Schema.Int),
  /** This many first attempts hang. */
  hangs: Schema.optionalKey(Schema.Int),
  /** An attempt ends when its signal is aborted. Default: it ignores the signal. */
  hears: Schema.optionalKey(Schema.Boolean),
  /** Milliseconds that the cleanup of an aborted attempt takes. */
  cleanup: Schema.optionalKey(Millis),
  /** The effect of an attempt lands at its end. */
  acts: Schema.optionalKey(Schema.Boolean),
  /**
   * The effect also lands if the attempt has heard its abort, as that of a request which was already sent.
   *
   * @since 0.13.0
   */
  landsAnyway: Schema.optionalKey(Schema.Boolean),
  repeat: Schema.optionalKey(Schema.Literals(["safe", "never"])),
  timeout: Schema.optionalKey(Millis),
  retries: Schema.optionalKey(Schema.Int),
  asks: Schema.optionalKey(Schema.Boolean)
})

/**
 * @since 0.1.0
 */
export type Behaviour = typeof Behaviour.Type

/**
 * A step of the caller: it starts a turn, or answers questions. Each step begins when the previous one has returned.
 *
 * @category Schemas
 * @since 0.1.0
 */
export const Step = Schema.Union([
  Schema.Struct({
    /** Names of tools. Each is called once. */
    turn: Schema.Array(Schema.String),
    /** Milliseconds from the first start of a call to the abort. */
    abortAt: Schema.optionalKey(Millis),
    /**
     * A model replans while calls run. It first makes the calls that are not in `start`. After `after` milliseconds it reads
     * their results so far, stops the calls in `stop`, and makes those in `start`. A runner without `replan` is `n/a`.
     *
     * @since 0.10.0
     */
    replan: Schema.optionalKey(
      Schema.Struct({ after: Millis, stop: Schema.Array(Schema.String), start: Schema.Array(Schema.String) })
    ),
    /**
     * The tools run in an MCP server that answers each cancellation with "Request cancelled", and goes on. A runner without `mcp` is `n/a`.
     *
     * @since 0.11.0
     */
    mcp: Schema.optionalKey(Schema.Literal(true)),
    /**
     * Each tool is a command with three real processes, of which only `after` and `acts` can be set. A runner without `shell` is `n/a`.
     *
     * @since 0.11.0
     */
    shell: Schema.optionalKey(Schema.Literal(true))
  }),
  Schema.Struct({
    /** Answers by call. A name that is not a call stands for a question id that never existed. */
    answer: Schema.Record(Schema.String, Schema.Boolean),
    /** Gives the same answers to the same state a second time: after the first resume has returned, or at the same time. */
    again: Schema.optionalKey(Schema.Literals(["after", "atOnce"]))
  }),
  Schema.Struct({
    /** The planner repeats these calls for ever. */
    loop: Schema.Array(Schema.String)
  })
])

/**
 * @since 0.1.0
 */
export type Step = typeof Step.Type

/**
 * @category Schemas
 * @since 0.1.0
 */
export const Scenario = Schema.Struct({
  eval: Schema.Literal(1),
  name: Schema.String,
  /** The question that this scenario answers, in one sentence. */
  title: Schema.String,
  /** A runner without these capabilities is `n/a`. */
  needs: Schema.Array(Schema.Literals(capabilities)),
  tools: Schema.Record(Schema.String, Behaviour),
  steps: Schema.Array(Step),
  /** The most milliseconds that stopped calls may take to end. */
  drain: Millis,
  concurrency: Schema.optionalKey(Schema.Int),
  budget: Schema.optionalKey(Schema.Struct({ attempts: Schema.Int, millis: Millis })),
  /** The most milliseconds until the runner must return, counted from the abort or, without one, from the start of the turn. Generous. */
  within: Millis,
  /** Milliseconds for which we watch the tools after the last return. */
  watch: Millis,
  /** Milliseconds after which the process is killed. */
  watchdog: Millis
})

/**
 * @since 0.1.0
 */
export type Scenario = typeof Scenario.Type

const decode = Schema.decodeUnknownSync(Schema.fromJsonString(Scenario), { onExcessProperty: "error", errors: "all" })

/**
 * Reads a scenario from JSON. Throws an `Error` that names the fault.
 *
 * @category Scenarios
 * @since 0.1.0
 */
export const parse = (text: string): Scenario => {
  const scenario = decode(text)
  const named = scenario.steps.flatMap((step) => ("turn" in step ? step.turn : "loop" in step ? step.loop : []))
  const stranger = named.find((name) => !(name in scenario.tools))
  if (stranger !== undefined) throw new Error(`${scenario.name}: unknown tool ${JSON.stringify(stranger)}`)
  for (const step of scenario.steps) {
    if (!("turn" in step) || step.replan === undefined) continue
    const other = [...step.replan.stop, ...step.replan.start].find((name) => !step.turn.includes(name))
    if (other !== undefined)
      throw new Error(`${scenario.name}: replan names ${JSON.stringify(other)}, which its turn lacks`)
  }
  return scenario
}

/**
 * All scenarios of this package, in the order of their file names.
 *
 * @example
 * ```ts
 * import { Scenario } from "@toolscope/eval"
 *
 * console.log(Scenario.all().some(({ name }) => name === "cancel")) // => true
 * ```
 *
 * @category Scenarios
 * @since 0.1.0
 */
export const all = (): ReadonlyArray<Scenario> => {
  const folder = fileOf("../scenarios")
  return readdirSync(folder)
    .filter((name) => name.endsWith(".json"))
    .sort()
    .map((name) => parse(readFileSync(join(folder, name), "utf8")))
}
