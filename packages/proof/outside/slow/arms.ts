/**
 * The three ways to run a task. All get the same instructions, tools, timeout and number of turns.
 */
import { Agent, AiSdkModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import { isStepCount, streamText, tool } from "ai"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import type { Model } from "../errands/arms.ts"
import type { SimulatedClock } from "./clock.ts"
import type { Offered } from "./services.ts"

export interface Setting {
  readonly message: string
  readonly tools: ReadonlyArray<Offered>
  readonly model: Model
  readonly clock: SimulatedClock
  /** Aborts when the meter gives the run up. */
  readonly signal: AbortSignal
}

/** Returns the final answer. */
export type Arm = (setting: Setting) => Promise<string>

const instructions =
  "You are an assistant for the staff of a software company. Use the tools to complete the user's request, and answer briefly."
const timeoutSeconds = 600
const maxTurns = 20

/** The SDK's timeouts and retries use the real clock, so this arm times its calls out itself, and retries no request. */
const direct: Arm = async ({ clock, message, model, signal, tools }) => {
  const withTimeout = (execute: Offered["execute"]) => (params: unknown) => {
    const timeout = new AbortController()
    const reason = new DOMException("The operation was aborted due to timeout", "TimeoutError")
    const cancel = clock.after(timeoutSeconds, () => timeout.abort(reason))
    return execute(params, AbortSignal.any([signal, timeout.signal])).finally(cancel)
  }
  const declared = tools.map(({ description, execute, name, parameters }) => [
    name,
    tool({ description, inputSchema: parameters, execute: withTimeout(execute) })
  ])
  const errors: Array<unknown> = []
  const result = streamText({
    model,
    instructions,
    prompt: message,
    tools: Object.fromEntries(declared),
    stopWhen: isStepCount(maxTurns),
    maxRetries: 0,
    abortSignal: signal,
    onError: ({ error }) => void errors.push(error)
  })
  await result.consumeStream()
  if (errors.length > 0) throw errors[0]
  return (await result.steps).at(-1)!.text
}

const contracts = {
  read: Contract.readOnly,
  setting: Contract.idempotent,
  write: Contract.request(),
  command: Contract.command()
}

const withAgent =
  (options: { readonly asyncAfter?: "10 seconds" }): Arm =>
  ({ clock, message, model, signal, tools }) => {
    const declared = tools.map(({ description, execute, kind, name, parameters }) =>
      Tool.fromPromise(name, {
        description,
        parameters,
        contract: contracts[kind],
        timeout: timeoutSeconds * 1_000,
        execute: (params, context) => execute(params, context.signal)
      })
    )
    const run = Agent.make("assistant", { instructions, tools: declared, maxTurns, ...options }).run(message)
    return run.pipe(
      Effect.provide([AiSdkModel.layer(model), Logger.layer([])]),
      Effect.provideService(Clock.Clock, clock.forEffect()),
      (effect) => Effect.runPromise(effect, { signal })
    )
  }

export const arms = { direct, agent: withAgent({}), async: withAgent({ asyncAfter: "10 seconds" }) }
