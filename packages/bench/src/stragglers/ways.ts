/**
 * The ways to wait for the five requests of a turn. The agents have a scripted model, which responds at once.
 */
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { lookUps, searches, searchesNeeded, send, type Turn } from "./requests.ts"

export interface Received {
  /** The tools whose results have reached the model. */
  readonly results: ReadonlyArray<string>
  readonly modelRequests: number
}

export interface Way {
  readonly name: string
  readonly wait: (turn: Turn) => Effect.Effect<Received>
}

const names = [...searches, ...lookUps]

/** Plain Effect, as a loop of your own would wait: one request to the model for the calls, and one for the answer. */
const awaitAll =
  (timeout: Duration.Input): Way["wait"] =>
  (turn) =>
    Effect.filter(names, (name) => Effect.isSuccess(Effect.timeout(send(turn[name]!), timeout)), {
      concurrency: "unbounded"
    }).pipe(Effect.map((results) => ({ results, modelRequests: 2 })))

/** The facts that a scripted model has when it responds. */
interface Seen {
  readonly results: Array<string>
  readonly running: Set<string>
  modelRequests: number
}

const runAgent = (
  turn: Turn,
  respond: (seen: Seen) => ScriptedModel.Turn,
  asyncAfter?: Duration.Input
): Effect.Effect<Received> =>
  Effect.suspend(() => {
    const seen: Seen = { results: [], running: new Set(), modelRequests: 0 }
    const tools = names.map((name) =>
      Tool.make(name, {
        contract: Contract.readOnly,
        failure: Schema.String,
        timeout: "30 seconds",
        handler: () =>
          Effect.sync(() => seen.running.add(name)).pipe(
            Effect.andThen(send(turn[name]!)),
            Effect.tap(() => Effect.sync(() => seen.results.push(name))),
            Effect.ensuring(Effect.sync(() => seen.running.delete(name)))
          )
      })
    )
    const model = ScriptedModel.layer(() => {
      seen.modelRequests++
      return respond(seen)
    })
    const agent = Agent.make("researcher", { tools, asyncAfter })
    return agent.run("Where does tea grow?").pipe(Effect.provide(model), Effect.orDie, Effect.as(seen))
  })

const plan = {
  all: [
    { quorum: searchesNeeded, of: searches.map((call) => ({ call })) },
    ...lookUps.map((call) => ({ advisory: { call }, grace: "300ms" }))
  ]
}

const declaresPolicy = ({ modelRequests }: Seen): ScriptedModel.Turn =>
  modelRequests === 1 ? [{ call: "fanout", params: { plan } }] : "Done."

/** Waits until it has enough searches, or none is running. Then it stops the remaining calls, and answers. */
const stopsStragglers = ({ modelRequests, results, running }: Seen): ScriptedModel.Turn => {
  if (modelRequests === 1) return names.map((name) => ({ id: name, call: name }))
  if (running.size === 0) return "Done."
  const needsMore = searches.filter((name) => results.includes(name)).length < searchesNeeded
  const mayGetMore = searches.some((name) => running.has(name))
  if (needsMore && mayGetMore) return [{ call: "toolscope_wait" }]
  return [...running].map((call) => ({ call: "toolscope_stop", params: { call } }))
}

export const ways: ReadonlyArray<Way> = [
  { name: "wait for all, 30 s timeout", wait: awaitAll("30 seconds") },
  { name: "wait for all, 3 s timeout", wait: awaitAll("3 seconds") },
  { name: "wait for all, 1 s timeout", wait: awaitAll("1 second") },
  { name: "a quorum and advisory calls", wait: (turn) => runAgent(turn, declaresPolicy) },
  { name: "asyncAfter 1.5 s", wait: (turn) => runAgent(turn, stopsStragglers, "1500 millis") }
]
