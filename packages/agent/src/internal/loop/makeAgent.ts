/**
 * An agent as a value: the tool of `subAgent.ts`, and a `run` that uses the same loop in place.
 */
import { PlanError, Tool } from "@toolscope/core"
import { type LoneCall, loneCallOf, ownerOf, runInPlace } from "@toolscope/core/internal/shared/agents"
import { mustBe } from "@toolscope/core/internal/shared/mistakes"
import { isTransactionKey } from "@toolscope/core/internal/shared/transactions"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import * as SchemaGetter from "effect/SchemaGetter"
import type * as End from "../../End.ts"
import type { AsToolOptions, RunError } from "../options/agent.ts"
import { badSetting } from "../options/checks.ts"
import type { MakeOptions } from "../options/make.ts"
import * as Ai from "../provider/ai.ts"
import { listOfToolkit } from "../tools/toolkit.ts"
import { afterCall, checkpointOf } from "./checkpoint.ts"
import { type Failure, failureOf } from "./failure.ts"
import type { NoAnswer } from "./noAnswer.ts"
import { commonOf, type Run, type State } from "./runState.ts"
import { answerCall, answerIn, answerTask, type Input, noAnswer, subAgent, Task } from "./subAgent.ts"
import { madeKey } from "./unanswered.ts"
import { type Try, Unfinished } from "./unfinished.ts"

type Settings = AsToolOptions<any, any>

/** Code passes the text itself, and a model passes `{ task }`. */
const Text = Task.pipe(
  Schema.decodeTo(Schema.String, {
    decode: SchemaGetter.transform(({ task }) => task),
    encode: SchemaGetter.transform((task) => ({ task }))
  })
)

const refusal = (option: string, why: string) => new PlanError.PlanError({ faults: [badSetting(option, why)] })

const inputOf = (schema: Schema.Codec<unknown, unknown> = Schema.String): Input => {
  const encode = Schema.encodeUnknownEffect(Schema.toCodecJson(schema))
  return {
    parameters: schema === Schema.String ? Text : schema,
    taskOf: (input) =>
      Effect.mapBoth(encode(input), {
        onFailure: ({ message }) => refusal("input", `the input does not fit its schema: ${message}`),
        onSuccess: (json) => (typeof json === "string" ? json : JSON.stringify(json))
      })
  }
}

const nothing: End.Common = {
  history: Ai.Prompt.empty,
  turns: 0,
  tokens: { input: 0, output: 0 },
  usage: {},
  reports: []
}

const invalid = (name: string, error: RunError, common = nothing): Failure =>
  failureOf(name, { _tag: "Invalid", ...common, error })

const cannotRetry = (name: string, key: string): Error => {
  const why = isTransactionKey(key)
    ? "its SQL transaction has ended: retry inside the transaction"
    : `the service ${key} has changed: provide it outside the retry`
  return new Error(`the agent "${name}" has made changes, so a retry must continue its run, but ${why}`)
}

/** The differences between `agent.run` and a call of the agent. */
interface Way<E> {
  readonly call?: LoneCall
  readonly invalid: (name: string, error: RunError, common?: End.Common) => E
  readonly unanswered: (name: string, end: Exclude<End.End, End.Answered>) => E
}

const inPlace: Way<Failure> = { invalid, unanswered: failureOf }
const asCall: Way<NoAnswer | RunError> = { invalid: (_, error) => error, unanswered: (_, end) => noAnswer(end) }

const runOnce = <E extends object>(
  way: Way<E>,
  name: string,
  settings: Settings,
  unfinished: Unfinished,
  own: Try
): Effect.Effect<unknown, E, any> => {
  const found = unfinished.find(own)
  if (found?.hindrance !== undefined) return Effect.die(cannotRetry(name, found.hindrance))
  const from = found && afterCall(found.checkpoint)
  let opened: readonly [Run, State] | undefined
  const leave = (end?: End.End, failure?: E): void => {
    const checkpoint = opened === undefined ? from : { ...checkpointOf(...opened, end), call: way.call }
    if (checkpoint !== undefined) unfinished.leave(own, checkpoint, failure)
  }
  const fail = (failure: E, end?: End.End) => (leave(end, failure), Exit.fail(failure))
  return answerTask(name, settings, own.task, { from, onOpen: (...both) => (opened = both) }).pipe(
    Effect.onInterrupt(() => Effect.sync(() => leave())),
    Effect.matchEffect({
      onFailure: (error) => fail(way.invalid(name, error, opened && commonOf(...opened))),
      onSuccess: (end) => (end._tag === "Answered" ? Exit.succeed(answerIn(end)) : fail(way.unanswered(name, end), end))
    })
  )
}

/** The limits that only a call of the tool can enforce. */
const limitOfCall = ({ approval = "never", timeout, totalTimeout }: Settings): string | undefined => {
  if (approval !== "never") return "approval"
  if (timeout !== undefined) return "timeout"
  return totalTimeout === undefined ? undefined : "totalTimeout"
}

export const makeAgent = (name: string, options: MakeOptions<any, any, any, any>): Tool.Any => {
  const where = `Agent.make(${JSON.stringify(name)})`
  if (typeof name !== "string" || name === "")
    throw new TypeError(`Agent.make: ${mustBe("name", "a non-empty string", name)}`)
  for (const end of ["input", "output"] as const)
    if (options[end] !== undefined && !Schema.isSchema(options[end]))
      throw new TypeError(`${where}: ${mustBe(end, "a Schema of effect", options[end])}`)
  const { input: schema, tools = [], ...rest } = options
  const settings = {
    ...rest,
    tools: Ai.isToolkit(tools) && !Tool.isTool(tools) ? listOfToolkit(where, tools) : tools
  } as Settings
  const input = inputOf(schema)
  const [unfinished, calls] = [new Unfinished(), new Unfinished()]
  const answer = (task: string) =>
    Effect.withFiber((fiber) => {
      const call = loneCallOf(fiber)
      if (call === undefined) return answerCall(name, settings, task, {})
      return runOnce({ ...asCall, call }, name, settings, calls, {
        effect: call,
        fiber,
        owner: undefined,
        task,
        path: call.path
      })
    })
  const tool = subAgent(name, settings, { where, input, answer })
  if (limitOfCall(settings) === undefined) runInPlace.add(tool)
  // a guarded copy of the tool has this method too
  function run(this: Partial<Tool.Any> | undefined, given: unknown): Effect.Effect<unknown, Failure, any> {
    const limit = (this?.handler ?? tool.handler) === tool.handler ? limitOfCall(settings) : "guard"
    if (limit !== undefined)
      return Effect.fail(
        invalid(name, refusal(limit, `its ${limit} applies only to a call: use Fanout.call(agent, input)`))
      )
    const effect: Effect.Effect<unknown, Failure, any> = Effect.matchEffect(input.taskOf(given), {
      onFailure: (error) => Effect.fail(invalid(name, error)),
      onSuccess: (task) =>
        Effect.withFiber((fiber) =>
          runOnce(inPlace, name, settings, unfinished, { effect, fiber, owner: ownerOf(fiber), task })
        )
    })
    return effect
  }
  return Object.assign(tool, { run, [madeKey]: true })
}
