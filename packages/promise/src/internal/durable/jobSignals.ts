/**
 * Signals for the jobs of `runSession`: `jobSignal`, and the wait behind a job's `awaitSignal`.
 */
import * as Core from "@toolscope/core/Signal"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { checkDuration, checkOptions, mustBe } from "../arguments.ts"
import type { StandardResult, StandardSchema } from "../tool/schema.ts"
import { type AwaitSignalOptions, type JobSignal, SignalError } from "./jobSignalTypes.ts"
import { checkStoredSession, coreLog, toLogError } from "./logOf.ts"
import { findParts, partsBySignal } from "./signalParts.ts"

const validate = (schema: StandardSchema<any, any>, json: unknown): StandardResult<unknown> => {
  const result = schema["~standard"].validate(json)
  return result instanceof Promise ? { issues: [{ message: "the schema must not be asynchronous" }] } : result
}

/** Accepts the JSON that the schema accepts. */
const toJsonSchema = (schema: StandardSchema<any, any>): Schema.Codec<Schema.Json> =>
  Schema.Json.check(
    Schema.makeFilter((json) =>
      validate(schema, json).issues?.map(({ message, path = [] }) => ({
        path: path.map((token) => (typeof token === "object" ? token.key : token)),
        issue: message
      }))
    )
  )

/**
 * Names an event for which a job waits with its `awaitSignal`, such as a webhook. Its value is JSON that a Standard Schema accepts.
 *
 * @example
 * ```ts
 * import { jobSignal, openLog, runSession, type SessionContext } from "@toolscope/promise"
 * import { z } from "zod"
 *
 * const shipped = jobSignal("shipped", z.object({ parcel: z.string() }))
 * const order = ({ awaitSignal }: SessionContext) => awaitSignal(shipped, { timeout: "7 days" })
 * await using log = await openLog()
 * const options = { id: "order-7", log, tools: [] }
 * console.log(await runSession(order, options).catch((error) => error.signals)) // => [ 'shipped' ]
 * await shipped.send(log, "order-7", { parcel: "P1" }, { id: "event-1" })
 * console.log(await runSession(order, options)) // => { parcel: 'P1' }
 * ```
 *
 * @category Run a job
 * @since 0.14.0
 */
export const jobSignal = <Input, Output>(
  name: string,
  schema: StandardSchema<Input, Output>
): JobSignal<Input, Output> => {
  if (typeof name !== "string" || name === "") throw mustBe("jobSignal()", "name", "a non-empty string", name)
  if (!("~standard" in Object(schema))) throw mustBe("jobSignal()", "the schema", "a Standard Schema", schema)
  const core = Core.make(name, toJsonSchema(schema))
  const signal: JobSignal<Input, Output> = {
    name,
    send: async (log, job, value, options) => {
      checkStoredSession("send()", { id: job, log })
      checkOptions("send()", options, ["id"])
      const send = Effect.mapError(core.send(coreLog(log), job, value as Schema.Json, options), (error) =>
        error._tag === "SignalError" ? new SignalError(error.reason, error.message) : toLogError(error)
      )
      return Effect.runPromise(send)
    }
  }
  partsBySignal.set(signal, { core, schema })
  return signal
}

/**
 * Throws if an argument is wrong.
 *
 * @internal
 */
export const makeSignalWait = (signal: unknown, options: AwaitSignalOptions): Effect.Effect<unknown> => {
  const parts = findParts("awaitSignal()", signal)
  checkOptions("awaitSignal()", options, ["timeout"])
  const { timeout } = options
  checkDuration("awaitSignal()", "timeout", timeout)
  const wait = Effect.map(parts.core.await, (json): unknown => Object(validate(parts.schema, json)).value)
  return timeout === undefined ? wait : Effect.map(Effect.timeoutOption(wait, timeout), Option.getOrUndefined)
}
