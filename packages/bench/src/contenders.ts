/**
 * The contenders. Each runs N calls with the same handlers and items. All except `Promise.all` make the same two schema checks per call: of the
 * parameters, and of the result.
 */
import { Contract, Fanout, Journal, Plan, Tool } from "@toolscope/core"
import * as promise from "@toolscope/promise"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"

export interface Item {
  readonly n: number
  readonly text: string
}

export interface Answer {
  readonly sum: number
  readonly text: string
}

/** `waits`: the handler waits for a promise once, as most tools do. `atOnce`: the handler answers without waiting. */
export type Kind = "waits" | "atOnce"
export const kinds: ReadonlyArray<Kind> = ["waits", "atOnce"]

export const names = [
  "Promise.all",
  "forEach",
  "forEach, 8 at a time",
  "Toolscope",
  "Toolscope, 8 at a time",
  "Toolscope, with a journal",
  "Toolscope, side effects",
  "Toolscope, in a layer",
  "Toolscope, fromPromise",
  "Toolscope, promises"
] as const
export type Name = (typeof names)[number]

/** The contender with which to compare this one. */
export const baselineOf = (name: string): Name => (name.endsWith(eight) ? "forEach, 8 at a time" : "forEach")
const eight = "8 at a time"

/** Runs every item, and returns the answers, so that they can be checked. */
export type Run = (items: ReadonlyArray<Item>) => Promise<ReadonlyArray<Answer>>

const Item = Schema.Struct({ n: Schema.Number, text: Schema.String })
const Answer = Schema.Struct({ sum: Schema.Number, text: Schema.String })

export const itemsOf = (size: number): ReadonlyArray<Item> =>
  Array.from({ length: size }, (_, n) => ({ n, text: `item ${n}` }))

export const answerTo = ({ n, text }: Item): Answer => ({ sum: n + 1, text })

const asynchronous = async (item: Item): Promise<Answer> => {
  await Promise.resolve()
  return answerTo(item)
}

/** A string would be unfair: `forEach` would parse it for each call, while Toolscope parses it once. */
const timeout = Duration.seconds(30)

/** Stands in for the sockets of real requests. Without it, the garbage collector would free parts of each waiting call. */
const pending: Array<unknown> = []

/** The services of a large application. */
const services = Context.makeUnsafe(new Map(Array.from({ length: 100 }, (_, i) => [`service ${i}`, i])))

/** With `never`, handlers do not answer. That measures the memory of a waiting call. */
export const contender = (name: Name, kind: Kind | "never"): Run => {
  const execute =
    kind === "never"
      ? () => new Promise<never>((resolve) => void pending.push(resolve))
      : kind === "waits"
        ? asynchronous
        : (item: Item) => Promise.resolve(answerTo(item))
  const handler = (item: Item): Effect.Effect<Answer> =>
    kind === "atOnce" ? Effect.sync(() => answerTo(item)) : Effect.promise(() => execute(item))

  const options = { parameters: Item, success: Answer, contract: Contract.readOnly }
  const fanout = <R>(tool: Tool.Tool<"tool", Item, Answer, never, R>, items: ReadonlyArray<Item>) => {
    const plan = Plan.all(items.map((item) => Plan.call(tool, item)))
    return Fanout.run(plan, { concurrency: name.endsWith(eight) ? 8 : items.length, timeout })
  }

  switch (name) {
    case "Promise.all":
      return (items) => Promise.all(items.map(execute))
    case "forEach":
    case "forEach, 8 at a time": {
      // the code that one would write by hand to learn how every call ended, with the same codecs as the core
      const decode = Schema.decodeUnknownEffect(Schema.toCodecJson(Item))
      const encode = Schema.encodeUnknownEffect(Schema.toCodecJson(Answer))
      const one = (item: Item) =>
        Effect.exit(Effect.timeout(Effect.flatMap(Effect.flatMap(decode(item), handler), encode), timeout))
      const concurrency = name.endsWith(eight) ? 8 : "unbounded"
      return async (items) => {
        const exits = await Effect.runPromise(Effect.forEach(items, one, { concurrency }))
        return exits.map((exit) => (exit._tag === "Success" ? (exit.value as never) : { sum: -1, text: "failed" }))
      }
    }
    case "Toolscope":
    case "Toolscope, 8 at a time": {
      const tool = Tool.make("tool", { ...options, handler })
      return (items) => Effect.runPromise(fanout(tool, items))
    }
    case "Toolscope, with a journal": {
      const tool = Tool.make("tool", { ...options, handler })
      return (items) => Effect.runPromise(Effect.provideService(fanout(tool, items), Journal.Current, Journal.memory()))
    }
    case "Toolscope, side effects": {
      const tool = Tool.make("tool", { ...options, contract: Contract.idempotent, handler })
      return (items) => Effect.runPromise(fanout(tool, items))
    }
    case "Toolscope, in a layer": {
      const tool = Tool.make("tool", options)
      const handlers = Effect.runSyncWith(services)(Effect.scoped(Layer.build(tool.toLayer(handler))))
      const run = Effect.runPromiseWith(Context.merge(services, handlers))
      return (items) => run(fanout(tool, items))
    }
    case "Toolscope, fromPromise": {
      const tool = Tool.fromPromise("tool", { ...options, execute })
      return (items) => Effect.runPromise(fanout(tool, items))
    }
    case "Toolscope, promises": {
      const tool = promise.tool({
        name: "tool",
        parameters: Schema.toStandardSchemaV1(Item),
        result: Schema.toStandardSchemaV1(Answer),
        contract: promise.contract.readOnly,
        execute
      })
      return async (items) => {
        const plan = promise.all(items.map((item) => promise.call(tool, item)))
        const report = await promise.run(plan, { tools: [tool], concurrency: items.length, timeout: 30_000 })
        return report.value ?? []
      }
    }
  }
}
