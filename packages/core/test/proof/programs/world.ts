/**
 * The world outside of the processes, and the tools that change it. Only tools write to the world, so it can judge what
 * the reports claim.
 */
import { Attempt, Commit, Contract, Question, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { ToolName } from "./scenario.ts"

/** The call that made a booking. */
const Booker = Schema.Struct({
  /** The position of the call in its scenario. */
  path: Schema.String,
  /** Whether a handler around the call may be retried, and then run the call again under the same key. */
  isRetried: Schema.Boolean
})
export type Booker = typeof Booker.Type

export class World {
  /** The keys of the bookings that remain. */
  readonly booked = new Set<string>()
  /** Every key that was ever booked. */
  readonly bookers = new Map<string, Booker & { readonly tool: ToolName }>()
  /** By the path of each `atomic`: the paths of its direct calls that book, and whether another of its calls always fails. */
  readonly atomics = new Map<string, { readonly children: ReadonlyArray<string>; readonly mustFail: boolean }>()
  readonly faults: Array<string> = []
  /** How many handlers of tools have started. */
  starts = 0

  book(key: string, tool: ToolName, { isRetried, path }: Booker): void {
    const { booked, bookers, faults } = this
    if (tool !== "keyed" && !isRetried && [...booked].some((other) => bookers.get(other)!.path === path))
      faults.push(`${path} was booked twice`)
    const owner = bookers.get(key)?.path ?? path
    if (owner !== path) faults.push(`${owner} and ${path} share the key ${key}`)
    bookers.set(key, { isRetried, path, tool })
    booked.add(key)
  }
}

const parameters = Schema.Struct({ ...Booker.fields, before: Schema.Number, after: Schema.Number })

/** The tools of one process. They change nothing once it has died. */
export const toolsOf = (world: World, isAlive: () => boolean) => {
  const change = (run: () => unknown) =>
    Effect.suspend(() => (isAlive() ? Effect.asVoid(Effect.sync(run)) : Effect.never))
  const compensate = ({ key }: Contract.Done) => {
    const cancel = change(() => world.booked.delete(key))
    return Effect.delay(cancel, 7)
  }
  const probe = ({ key }: Contract.Done) => Effect.map(Effect.sleep(1), () => world.booked.has(key))
  const atStart = { effect: "additive", compensate } as const
  const marked = Contract.make({ ...atStart, commit: "marked" })

  type Work = (tool: ToolName, booker: Booker) => Effect.Effect<unknown, unknown>
  const bookAtStart: Work = (tool, booker) =>
    Effect.flatMap(Attempt.current, ({ idempotencyKey }) => change(() => world.book(idempotencyKey, tool, booker)))
  const bookAtGate: Work = (tool, booker) => Commit.run((key) => change(() => world.book(key, tool, booker)))
  const bookSlowly: Work = (tool, booker) =>
    Commit.run((key) =>
      Effect.andThen(
        change(() => world.book(key, tool, booker)),
        Effect.sleep(40)
      )
    )
  // far later than any drain ends
  const bookLate: Work = (tool, booker) => Effect.delay(bookAtStart(tool, booker), 5_000)
  const bookAndAsk: Work = (tool, booker) =>
    Effect.gen(function* () {
      yield* bookAtGate(tool, booker)
      const answer = yield* Question.ask({ prompt: booker.path, schema: Schema.String })
      if (answer !== booker.path) world.faults.push(`${booker.path} received the answer for ${answer}`)
    })
  const failOnce: Work = () =>
    Effect.flatMap(Attempt.current, ({ attempt }) => (attempt === 1 ? Effect.fail("busy") : Effect.void))

  const tool = (
    name: ToolName,
    contract: Contract.Contract,
    work: Work,
    options: { readonly approval?: "always"; readonly retry?: number } = {}
  ) =>
    Tool.make(name, {
      ...options,
      parameters,
      failure: Schema.Unknown,
      cost: { dollars: 1 },
      contract,
      handler: ({ after, before, ...booker }) =>
        Effect.gen(function* () {
          yield* change(() => world.starts++)
          yield* Effect.sleep(before)
          yield* work(name, booker)
          yield* Effect.sleep(after)
        })
    })

  return {
    gate: tool("gate", marked, bookAtGate),
    slowGate: tool("slowGate", marked, bookSlowly),
    atStart: tool("atStart", Contract.make(atStart), bookAtStart),
    probed: tool("probed", Contract.make({ ...atStart, probe, landsWithin: 10 }), bookAtStart),
    keyed: tool("keyed", Contract.make({ ...atStart, repeat: "keyed" }), bookAtStart),
    deaf: tool("deaf", Contract.make({ ...atStart, interruption: "never" }), bookLate),
    asks: tool("asks", marked, bookAndAsk),
    approved: tool("approved", Contract.make(atStart), bookAtStart, { approval: "always" }),
    reads: tool("reads", Contract.readOnly, () => Effect.void),
    fails: tool("fails", Contract.readOnly, () => Effect.fail("sold out")),
    flaky: tool("flaky", Contract.readOnly, failOnce, { retry: 2 })
  } satisfies Record<ToolName, Tool.Any>
}

export type Tools = ReturnType<typeof toolsOf>
