/** Turns the steps of a scenario into a program. Its value holds the receipts on which it relies. */
import { Attempt, Commit, Contract, Fanout, Plan, Question, Refusal, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"
import type { Bank } from "./bank.ts"
import type { Process } from "./processes.ts"
import type { Node, PayTool, Step } from "./scenario.ts"

/** The timeout of a payment. Every other wait in a scenario ends sooner, so only a call that waits in vain reaches it. */
export const patienceMillis = 300_000

const parameters = Schema.Struct({ order: Schema.Number })

const makePay = (
  tool: PayTool,
  bank: Bank,
  { awake }: Process
): Tool.Tool<"pay", { order: number }, unknown, unknown, never> => {
  const reach = <A, E>(request: Effect.Effect<A, E>): Effect.Effect<A, E> => Effect.andThen(awake, request)
  const charge = (key: string): Effect.Effect<string, Refusal> => reach(bank.charge(key))
  const atOnce = Effect.flatMap(Attempt.current, ({ idempotencyKey }) => charge(idempotencyKey))
  const Card = Tool.make("card", { contract: Contract.irreversible, handler: () => atOnce })
  const handlers: Record<NonNullable<PayTool["via"]>, Effect.Effect<unknown, Refusal>> = {
    gate: Effect.andThen(Effect.sleep(20), Commit.run(charge)),
    questionAndGate: Effect.andThen(Question.ask({ prompt: "Pay?", schema: Schema.Unknown }), Commit.run(charge)),
    card: Effect.andThen(
      Effect.sleep(20),
      Effect.mapError(Fanout.call(Card), () => new Refusal("the card has failed"))
    )
  }
  return Tool.make("pay", {
    parameters,
    timeout: patienceMillis,
    ...(tool.retriesAfter !== undefined && { retry: Schedule.duration(tool.retriesAfter) }),
    approval: tool.needsApproval === true ? "always" : "never",
    contract: Contract.once(["order"], {
      ...(tool.via !== undefined && { commit: "marked" }),
      ...(tool.isKeyed === true && { repeat: "keyed" }),
      ...(tool.canUndo === true && { compensate: () => reach(bank.refund()) }),
      ...(tool.canProbe === true && { probe: ({ key }) => reach(bank.probe(key)) }),
      ...Struct.pick(tool, ["keyLasts", "mergeTries", "probeSeesAll"])
    }),
    handler: () => (tool.via === undefined ? atOnce : handlers[tool.via])
  })
}

const Approved = Tool.make("approved", { contract: Contract.readOnly, approval: "always", handler: () => Effect.void })

export interface Loaded {
  readonly program: Effect.Effect<unknown, unknown>
  readonly tools: Tool.List
}

export const load = (steps: ReadonlyArray<Step>, tool: PayTool, bank: Bank, process: Process): Loaded => {
  const Pay = makePay(tool, bank, process)
  const tools: Array<Tool.List[number]> = [Pay, Approved]

  const planOf = (node: Node): Plan.Plan<unknown, unknown> => {
    if (node === "pay") return Plan.call(Pay, { order: 7 })
    if (node === "needsApproval") return Plan.call(Approved)
    if ("lasts" in node) return Plan.effect(Effect.sleep(node.lasts), Contract.readOnly)
    if ("failsAfter" in node)
      return Plan.effect(Effect.delay(Effect.fail("sold out"), node.failsAfter), Contract.readOnly)
    if ("all" in node) return Plan.all(node.all.map(planOf))
    if ("race" in node) return Plan.firstSuccess(node.race.map(planOf))
    if ("atomic" in node) return Plan.atomic(planOf(node.atomic))
    if ("settled" in node) return Plan.settled(Plan.all({ outcomes: planOf(node.settled) }))
    // a step fails only with the errors of its fan-outs, which a composite tool need not declare
    const body = sequenceOf(node.composite) as Effect.Effect<unknown>
    const Composite = Tool.composite(`checkout${tools.length}`, { tools: [...tools], handler: () => body })
    tools.push(Composite)
    return Plan.call(Composite)
  }

  const effectOf = (step: Step): Effect.Effect<unknown, unknown> => {
    if ("atomic" in step) return Fanout.atomic(sequenceOf(step.atomic))
    if ("parallel" in step) return Effect.all(step.parallel.map(effectOf), { concurrency: "unbounded" })
    if ("caught" in step) return Effect.orElseSucceed(effectOf(step.caught), () => "failed")
    return Fanout.run(planOf(step.run), { concurrency: step.concurrency ?? 8 })
  }

  const sequenceOf = (steps: ReadonlyArray<Step>): Effect.Effect<unknown, unknown> => Effect.all(steps.map(effectOf))

  return { program: sequenceOf(steps), tools }
}
