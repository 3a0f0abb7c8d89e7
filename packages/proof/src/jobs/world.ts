/**
 * The services of a generated job, as one process sees them. Each request has a label that no other request of its job has,
 * and each result begins with that label. The `Ledger` outlives all processes.
 */
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Attempt, Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import { AiError, type LanguageModel, type Prompt } from "effect/ai"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import type { Dice } from "./dice.ts"

/** A part of a generated job. Its value is JSON. */
export type Work<A = any> = Effect.Effect<A, any, any>

export class Ledger {
  readonly writes: Array<{ readonly key: string; readonly label: string; readonly receipt: string }> = []
  /** Says which requests have got another's result. */
  readonly astray: Array<string> = []
  /** The mails of which no process can know whether they have left. */
  readonly inDoubt = new Set<string>()
  private readonly accidents = new Set<string>()

  /** Whether this accident is still to happen. */
  takeAccident(name: string): boolean {
    return !this.accidents.has(name) && this.accidents.add(name).has(name)
  }

  /** A known key gets the first receipt. */
  write(label: string, key: string, isKeyed: boolean): string {
    const known = isKeyed ? this.writes.find((one) => one.key === key) : undefined
    if (known !== undefined) return known.receipt
    const receipt = `${label}#w${this.writes.length}`
    this.writes.push({ key, label, receipt })
    return receipt
  }
}

export interface Process {
  readonly ledger: Ledger
  /** Draws the latencies, which differ in each process. */
  readonly dice: Dice
  readonly isAlive: () => boolean
  /** The code of each composite call, by its label. */
  readonly bodies: Map<string, Work>
}

export class Current extends Context.Service<Current, Process>()("@toolscope/proof/Process") {}

export const outage = "service away"

const vary = (dice: Dice, millis: number): number => Math.round(millis * dice.pick([0.5, 1, 1, 1, 1.5, 3]))

/** A dead process reaches no service. */
export const reach = <A>(act: (process: Process) => A): Effect.Effect<A, never, Current> =>
  Current.use((process) => (process.isAlive() ? Effect.sync(() => act(process)) : Effect.never))

/** Work that Effect's clock does not see, such as a query. */
export const io = (millis: number): Effect.Effect<void, never, Current> =>
  Current.use(({ dice }) =>
    Effect.callback<void>((resume) => void setTimeout(() => resume(Effect.void), vary(dice, millis)))
  )

const fetchValue = (label: string, millis: number): Effect.Effect<string, never, Current> =>
  Effect.andThen(
    io(millis),
    reach(({ dice }) => `${label}#r${Math.floor(dice.next() * 1e6)}`)
  )

const parameters = Schema.Struct({ label: Schema.String, note: Schema.String, millis: Schema.Number })
const common = { parameters, success: Schema.String }
type Request = typeof parameters.Type
type Service<Params = Request> = Tool.Tool<string, Params, any, any, any>

const makeWriter = (name: string, isKeyed: boolean, approval?: "always"): Service =>
  Tool.make(name, {
    ...common,
    ...(approval && { approval }),
    contract: isKeyed ? Contract.request({ repeat: "keyed" }) : Contract.request(),
    handler: Effect.fnUntraced(function* ({ label, millis }: Request) {
      const { idempotencyKey: key } = yield* Attempt.current
      const receipt = yield* reach(({ ledger }) => ledger.write(label, key, isKeyed))
      return yield* Effect.as(io(millis), receipt)
    }, Effect.uninterruptible)
  })

const Read = Tool.make("read", {
  ...common,
  contract: Contract.readOnly,
  handler: ({ label, millis }) => fetchValue(label, millis)
})

/** Answers its first request with a 503. */
const Flaky = Tool.make("flaky", {
  ...common,
  failure: Schema.Struct({ message: Schema.String, status: Schema.Int }),
  contract: Contract.readOnly,
  handler: Effect.fnUntraced(function* ({ label, millis }: Request) {
    const value = yield* fetchValue(label, millis)
    const isAway = yield* reach(({ ledger }) => ledger.takeAccident(label))
    return isAway ? yield* Effect.fail({ message: outage, status: 503 }) : value
  })
})

const Write = makeWriter("write", true)
const Mail = makeWriter("mail", false)
const Approved = makeWriter("approved", true, "always")
const Clerk = Agent.make("clerk", { description: "Does a task", tools: [Read, Write], model: { retries: 0 } })
const Boss = Agent.make("boss", { instructions: "Delegate.", tools: [Clerk] })

const modelDown = AiError.make({
  module: "model",
  method: "generateText",
  reason: new AiError.InternalProviderError({ description: outage })
})

/** The clerk reads and writes, and answers with the receipt. The boss delegates. */
export const modelOf = ({ dice, ledger }: Process): Layer.Layer<LanguageModel.LanguageModel> =>
  ScriptedModel.layer(({ content }: Prompt.Prompt): ScriptedModel.Turn => {
    const said = JSON.stringify(content)
    const [task, label = "", millis] = /task (\S+) (\d+)/.exec(said)!
    const after = vary(dice, Number(millis))
    if (content.some(({ role }) => role === "tool")) {
      if (said.includes("unlucky") && ledger.takeAccident(label)) return { after, fail: modelDown }
      return { after, text: /[\w.?]+#w\d+/.exec(JSON.stringify(content.at(-1)))?.[0] ?? "the write has failed" }
    }
    if (said.includes("Delegate.")) return { after, calls: [{ call: "clerk", id: "c0", params: { task } }] }
    const params = { label, note: "", millis: Number(millis) }
    return { after, calls: ["read", "write"].map((call) => ({ call, id: call, params })) }
  })

const checked = (label: string, request: Work): Work<string> =>
  Effect.tap(request, (result) =>
    reach(({ ledger }) => String(result).startsWith(`${label}#`) || ledger.astray.push(`${label} got ${result}`))
  )

const caller =
  (tool: Service) =>
  (label: string, millis = 2, note = ""): Work<string> =>
    checked(label, Fanout.call(tool, { label, note, millis }))

export const read = caller(Read)
export const flakyRead = caller(Flaky)
export const write = caller(Write)
export const approvedWrite = caller(Approved)

/** After a crash, nobody can know whether a mail without a key has left. */
export const mail = (label: string, millis: number): Work<string> =>
  Effect.catchIf(
    caller(Mail)(label, millis),
    (error) => Fanout.reasonOf(error)?._tag === "InDoubt",
    () =>
      Effect.as(
        reach(({ ledger }) => ledger.inDoubt.add(label)),
        `${label}#unknown`
      )
  )

export const step = (label: string, millis: number): Work<string> =>
  checked(label, Session.step(`fetch ${label}`, fetchValue(label, millis), { success: Schema.String }))

export const agent = (label: string, millis: number, kind: "plain" | "boss" | "unlucky"): Work<string> =>
  checked(label, (kind === "boss" ? Boss : Clerk).run(`task ${label} ${millis} ${kind}`))

const makeComposite = (name: string, tools: ReadonlyArray<Tool.Any>): Service<{ readonly label: string }> =>
  Tool.composite(name, {
    parameters: Schema.Struct({ label: Schema.String }),
    success: Schema.Json,
    tools,
    handler: ({ label }) => Current.use(({ bodies }) => bodies.get(label)!)
  })

const plainTools: ReadonlyArray<Tool.Any> = [Read, Flaky, Write, Mail, Approved, Clerk, Boss]
const Inner = makeComposite("inner", plainTools)
const Outer = makeComposite("outer", [...plainTools, Inner])

export const composite = (label: string, body: Work): Work =>
  Current.use(({ bodies }) => {
    const isInside = [...bodies.keys()].some((outer) => label.startsWith(`${outer}.`))
    bodies.set(label, body)
    return Fanout.call(isInside ? Inner : Outer, { label })
  })

/** A step during which another process opens the session `id`, once. */
export const takenOver = (id: string, millis: number): Work => {
  const work = Effect.gen(function* () {
    const isFirst = yield* reach(({ ledger }) => ledger.takeAccident(`takeover ${id}`))
    if (isFirst) yield* Effect.orDie((yield* Log.Current).open(id))
    return yield* Effect.as(io(millis), "done")
  })
  return Session.step(`work ${id}`, work, { success: Schema.String })
}
