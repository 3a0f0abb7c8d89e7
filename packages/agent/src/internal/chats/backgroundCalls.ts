/**
 * The list of a chat's background calls, and the tools that add to it. Each call runs as a stored session of its own.
 *
 * - **Listed first.** A call is in the list before it starts, so a stop or a deletion finds it.
 * - **No call slips past a stop.** A stop leaves a mark, and then reads the list. A call is listed, and then reads the marks.
 */
import { Attempt, Contract, type Session, Tool } from "@toolscope/core"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { StandardSchemaV1 } from "effect/StandardSchema"
import { controlOf, numbered, record, type Stored } from "./records.ts"
import type { Requests, Store } from "./types.ts"
import { patiently, type Writer } from "./writer.ts"

interface Entry {
  /** The idempotency key of the call in the chat. */
  readonly key: string
  readonly tool: string
  readonly params: Schema.Json
  /** The last message that the agent had read. */
  readonly after: number
  /** The cursor of the chat's last event. */
  readonly since: number
}

export interface BackgroundCall extends Entry {
  readonly number: number
  readonly session: string
  readonly isFinished: boolean
  readonly isStopped: boolean
}

const sessionOf = (chat: string, number: number) => `${chat}#call-${number}`

/** The chat to which a session belongs. */
export const chatOf = (session: string): string => session.split("#")[0]!

export const listCalls = (log: Store, chat: string): Stored<ReadonlyArray<BackgroundCall>> =>
  Effect.map(log.mail(controlOf(chat)), (mail) => {
    const finished = new Set(numbered(mail, "finished").map(({ number }) => number))
    const lastStop = numbered(mail, "stop").at(-1)?.number ?? 0
    return numbered<Entry>(mail, "call").map(({ number, value }) => ({
      ...value,
      number,
      session: sessionOf(chat, number),
      isFinished: finished.has(number),
      isStopped: value.after < lastStop
    }))
  })

export const markFinished = (log: Store, chat: string, number: number): Stored<unknown> =>
  log.post(controlOf(chat), record(`finished ${number}`))

/** Stops the calls that the model made before it could read the message with this number. */
export const markStop = (log: Store, chat: string, message: number): Stored<unknown> =>
  log.post(controlOf(chat), record(`stop ${message}`))

/** The chat in which a handler runs. */
export class Owner extends Context.Service<
  Owner,
  { readonly log: Store; readonly chat: string; readonly requests: Requests; readonly writer: Writer }
>()("@toolscope/agent/Owner") {}

/** Returns the number of the call. A repetition finds its entry by the key. */
const list = Effect.fnUntraced(function* (log: Store, chat: string, entry: Entry) {
  for (;;) {
    const calls = yield* listCalls(log, chat)
    const listed = calls.find(({ key }) => key === entry.key)
    if (listed !== undefined) return listed.number
    if (yield* log.post(controlOf(chat), record(`call ${calls.length + 1}`, entry))) return calls.length + 1
  }
})

/** How the list stores the parameters of a tool. */
export const codecOf = ({ parameters }: Tool.Any): Schema.Codec<unknown, Schema.Json> =>
  Schema.isSchema(parameters) ? Schema.toCodecJson(parameters as Schema.Codec<unknown>) : Schema.Json

/** Checks as `schema` does, but returns its input, because a Standard Schema need not accept its own output. */
const keepingInput = ({ "~standard": standard }: StandardSchemaV1): StandardSchemaV1 => {
  const orInput = (value: unknown) => (result: StandardSchemaV1.Result<unknown>) => (result.issues ? result : { value })
  const validate = (value: unknown) => {
    const result = standard.validate(value)
    return result instanceof Promise ? result.then(orInput(value)) : orInput(value)(result)
  }
  return { "~standard": { ...standard, validate } }
}

const starting = Contract.make({ effect: "additive", repeat: "keyed" })

/** The tool that the model calls in place of `tool` ("Listed first"). */
export const starterOf = (tool: Tool.Any): Tool.Any =>
  Tool.make(tool.name, {
    description: `${tool.description}\n\nRuns in the background: the result arrives in a later message.`.trim(),
    parameters: Schema.isSchema(tool.parameters) ? tool.parameters : keepingInput(tool.parameters as StandardSchemaV1),
    contract: starting,
    // the session of the call cannot charge the chat
    ...(tool.cost !== undefined && (typeof tool.cost !== "function" || Schema.isSchema(tool.parameters))
      ? { cost: tool.cost as never }
      : {}),
    handler: (decoded: unknown) =>
      Effect.gen(function* () {
        const { chat, log, requests, writer } = yield* Owner
        const { idempotencyKey: key } = yield* Attempt.current
        const params = yield* Schema.encodeEffect(codecOf(tool))(decoded)
        const entry = { key, tool: tool.name, params, after: writer.transcript.read, since: writer.cursor() }
        const number = yield* patiently(list(log, chat, entry))
        yield* patiently(requests.start(sessionOf(chat, number)))
        const message =
          "Still running in the background. Its result arrives in a later message, so do not repeat the call."
        return { outcome: "Running", backgroundCall: number, message }
      }).pipe(Effect.orDie, Effect.uninterruptible)
  })

/** A background call asks for its approval in its own session, so the rule of the fan-out must skip its start. */
export const exceptStarts = (fanout: Session.FanoutOptions = {}): Session.FanoutOptions => {
  const { approval = "never" } = fanout
  if (approval === "never") return fanout
  const requires = (params: never, contract: Contract.Contract) =>
    typeof approval === "function"
      ? approval(params, contract)
      : approval === "always" || (contract.effect !== "none" && !Contract.canUndo(contract))
  return { ...fanout, approval: (params, contract) => contract !== starting && requires(params as never, contract) }
}
