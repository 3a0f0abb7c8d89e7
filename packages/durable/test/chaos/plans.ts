/**
 * Sessions with random plans for tests that kill their processes. The seed decides the plans, so each process runs the same ones.
 */
import { Attempt, Commit, Contract, Fanout, Plan, Question, Report, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { landsWithin } from "./vendor.ts"

/** Asks the outside world at `vendor` to do something for the session `id`. */
export type Request = (op: string, key: string, more?: Readonly<Record<string, string>>) => Effect.Effect<boolean>

export const requestTo =
  (vendor: string, id: string): Request =>
  (op, key, more = {}) => {
    const begun = String(Date.now())
    const answer = Effect.tryPromise(async () => {
      const query = new URLSearchParams({ key, begun, ...more })
      const response = await fetch(`${vendor}/${id}/${op}?${query.toString()}`)
      return (await response.text()) === "true"
    })
    // a process that was frozen finds its connections closed; only "act" must not happen twice
    // a request that nobody waits for may arrive after its undo
    return Effect.orDie(op === "act" ? Effect.uninterruptible(answer) : Effect.retry(answer, { times: 5 }))
  }

/** The program of a session. Its calls take `slow` times as long. */
export const programOf = (request: Request, seed: number, slow = 1): Effect.Effect<void> => {
  /** Mulberry32. */
  let state = seed
  const random = (): number => {
    state = (state + 0x6d2b79f5) | 0
    let t = Math.imul(state ^ (state >>> 15), 1 | state)
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t
    return ((t ^ (t >>> 14)) >>> 0) / 4294967296
  }
  const below = (n: number) => Math.floor(random() * n)
  const millis = () => below(30) * slow

  const parameters = Schema.Struct({ millis: Schema.Number })
  const compensate = ({ key }: Contract.Done) => request("undo", key)
  const probe = ({ key }: Contract.Done) => request("probe", key)
  const acting = (name: string, contract: Contract.Contract) =>
    Tool.make(name, {
      parameters,
      contract,
      handler: ({ millis }) =>
        Effect.flatMap(Attempt.current, ({ idempotencyKey }) =>
          request("act", idempotencyKey, { millis: String(millis) })
        )
    })
  const atGate = (millis: number) => Commit.run((key) => request("act", key, { millis: String(millis) }))
  const marked = { effect: "mutating", commit: "marked" } as const

  const Reads = Tool.make("reads", {
    parameters: Schema.Struct({ millis: Schema.Number, fails: Schema.Boolean }),
    failure: Schema.String,
    contract: Contract.readOnly,
    handler: ({ fails, millis }) => Effect.andThen(Effect.sleep(millis), fails ? Effect.fail("no") : Effect.void)
  })
  const Undoable = acting("undoable", Contract.make({ effect: "additive", compensate }))
  const Gate = Tool.make("gate", {
    parameters,
    contract: Contract.make({ ...marked, compensate }),
    handler: ({ millis }) => Effect.andThen(atGate(millis), atGate(0))
  })
  const calls: ReadonlyArray<(millis: number) => Plan.Plan<unknown, unknown>> = [
    (millis) => Plan.call(Reads, { millis, fails: below(4) === 0 }),
    ...[
      acting("once", Contract.irreversible),
      acting("keyed", Contract.make({ effect: "additive", repeat: "keyed" })),
      acting("probed", Contract.make({ effect: "mutating", probe, landsWithin })),
      Undoable,
      Gate,
      Tool.make("gateOnce", { parameters, contract: Contract.make(marked), handler: ({ millis }) => atGate(millis) }),
      Tool.make("gateProbed", {
        parameters,
        contract: Contract.make({ ...marked, probe, landsWithin }),
        handler: ({ millis }) => atGate(millis)
      }),
      Tool.make("asks", {
        parameters,
        contract: Contract.make(marked),
        handler: ({ millis }) =>
          Effect.andThen(Effect.orDie(Question.ask({ prompt: "Which room?", schema: Schema.Number })), atGate(millis))
      }),
      Tool.make("parent", {
        parameters,
        contract: Contract.make(marked),
        handler: ({ millis }) =>
          Effect.orDie(Fanout.run(Plan.all({ x: Plan.call(Gate, { millis }), y: Plan.call(Undoable, { millis }) })))
      })
    ].map(
      (tool) => (millis: number) =>
        // oxlint-disable-next-line typescript/no-unnecessary-type-assertion -- the compiler cannot infer from this union
        Plan.call(tool as Tool.Tool<string, { readonly millis: number }, unknown, never, never>, { millis })
    )
  ]

  const oneCall = () => calls[below(calls.length)]!(millis())
  const undoable = () => Plan.call(below(2) === 0 ? Undoable : Gate, { millis: millis() })
  const group = (): Plan.Plan<unknown, unknown> => {
    switch (below(6)) {
      case 0:
        return Plan.atomic(
          Plan.all([undoable(), Plan.call(Reads, { millis: millis(), fails: below(2) === 0 }), undoable()])
        )
      case 1:
        return Plan.quorum(1, [oneCall(), oneCall()])
      case 2:
        return Plan.firstSuccess([undoable(), undoable()], { stagger: "10 millis" })
      default:
        return oneCall()
    }
  }
  const plans = Array.from({ length: 2 + below(2) }, () =>
    Plan.all(Array.from({ length: 2 + below(5) }, () => Plan.settled(group())))
  )

  const run = (plan: Plan.Plan<unknown, unknown>, i: number) =>
    Effect.scoped(
      Effect.gen(function* () {
        const { calls } = Report.toJson(yield* (yield* Fanout.start(plan)).report)
        // whoever has heard of an outcome must never hear of another one
        yield* request("told", String(i), { detail: JSON.stringify(calls.map(({ id, outcome }) => [id, outcome])) })
      })
    )
  return Effect.orDie(Effect.forEach(plans, run, { discard: true }))
}
