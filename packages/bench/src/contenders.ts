/**
 * The contenders. Each runs N calls with the same handlers and items. All except `Promise.all` make the same two schema checks per call: of the
 * parameters, and of the result.
 */
import { Contract, Fanout, Journal, Plan, Tool } from "@toolscope/core"
import * as promise from "@toolscope/promise"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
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

/** With `never`, handlers do not answer. That measures the memory of a waiting call. */
export const contender = (name: Name, kind: Kind | "never"): Run => {
  const execute =
    kind === "never"
      ? () => new Promise<never>(() => {})
      : kind === "waits"
        ? asynchronous
        : (item: Item) => Promise.resolve(answerTo(item))
  const handler = (item: Item): Effect.Effect<Answer> =>
    kind === "atOnce" ? Effect.sync(() => answerTo(item)) : Effect.promise(() => execute(item))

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
    case "Toolscope, 8 at a time":
    case "Toolscope, with a journal": {
      const tool = Tool.make("tool", { parameters: Item, success: Answer, contract: Contract.readOnly, handler })
      return (items) => {
        const plan = Plan.all(items.map((item) => Plan.call(tool, item)))
        const fanout = Fanout.run(plan, { concurrency: name.endsWith(eight) ? 8 : items.length, timeout })
        return Effect.runPromise(
          name === "Toolscope, with a journal"
            ? Effect.provideService(fanout, Journal.Current, Journal.memory())
            : fanout
        )
      }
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
