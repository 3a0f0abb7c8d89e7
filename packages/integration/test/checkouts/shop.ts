/**
 * One process of a shop, written as the manual says. After its death, it reaches neither its log nor a service.
 */
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Inbox, Log, Plan, Session, Tool } from "@toolscope/core"
import { Effect, Fiber, Logger, Schema } from "effect"
import { landsWithinMillis, type Ledger, sleep } from "./ledger.ts"
import type { Program, Story } from "./stories.ts"

const silent = Logger.layer([])

export const run = <A, E>(effect: Effect.Effect<A, E>, signal?: AbortSignal): Promise<A> =>
  Effect.runPromise(Effect.provide(effect, silent), { signal })

export interface World {
  readonly story: Story
  readonly ledger: Ledger
  /** Also begins the ids of its sessions, so that stories can share a log. */
  readonly trip: string
  readonly alerts: Array<Inbox.Entry>
}

type Remote = <A>(serve: () => A) => Promise<A>

const Trip = Schema.String.check(Schema.isPattern(/^(0|[1-9]\d*)\/$/))

const makeTools = ({ ledger, story: { has, program } }: World, remote: Remote) => {
  const compensate = ({ requestId }: Contract.Done) => remote(() => ledger.undo(requestId))
  const probe = async ({ requestId, sentAt = Date.now() }: Contract.Done) => {
    const mayArrive = Date.now() < sentAt + landsWithinMillis
    const isFound = await remote(() => ledger.find(requestId))
    if (!isFound && mayArrive && !has("hasty")) throw new Error("the request may still arrive")
    return isFound
  }
  const key = has("key") && ({ repeat: "keyed" } as const)
  const instant = has("instant") && { landsWithin: 0 }
  const Book = Tool.fromPromise("book", {
    parameters: Schema.Struct({ trip: Trip }),
    contract: Contract.once(["trip"]),
    execute: (_, { requestId }) => remote(() => ledger.write("book", requestId)),
    compensate
  })
  const Pay = Tool.fromPromise("pay", {
    parameters: Schema.Struct({ trip: Trip, card: Schema.Number }),
    contract:
      program === "withoutOnce"
        ? Contract.make({ effect: "destructive", ...key, ...instant })
        : Contract.once(["trip"], {
            ...key,
            ...instant,
            ...(has("probe") && { probeSeesAll: true })
          }),
    execute: (_, { requestId }) => remote(() => ledger.write("pay", requestId)),
    ...(has("probe") && { probe }),
    ...(program === "turn" && { compensate })
  })
  return [Book, Pay] as const
}

type Tools = ReturnType<typeof makeTools>
type Job = (tools: Tools, order: { readonly trip: string; readonly card: number }) => Effect.Effect<unknown, Error>

const bookThenPay: Job = ([Book, Pay], order) =>
  Fanout.call(Book, { trip: order.trip }).pipe(
    Effect.andThen(Fanout.call(Pay, order, { final: true, drain: "30 seconds" })),
    (steps) => Fanout.atomic(steps)
  )

/** Fails with what the model has read, unless both calls have succeeded. */
const atomicTurn: Job = Effect.fnUntraced(function* (tools, order) {
  const calls = [
    { call: "book", params: { trip: order.trip } },
    { call: "pay", params: order }
  ]
  const { history } = yield* Effect.provide(
    Agent.run({ prompt: "Book it", tools, plan: (all) => Plan.atomic(Plan.all(all.map(({ plan }) => plan))) }),
    ScriptedModel.layer([calls, "Done."])
  )
  const results = history.content.flatMap((message) => (message.role === "tool" ? message.content : []))
  const successes = results.filter((part) => part.type === "tool-result" && !part.isFailure)
  if (successes.length < calls.length) return yield* Effect.fail(new Error(JSON.stringify(results)))
})

const jobs: Readonly<Record<Program, Job>> = {
  checkout: bookThenPay,
  withoutOnce: bookThenPay,
  turn: atomicTurn,
  payment: ([, Pay], order) => Fanout.call(Pay, order)
}

const death = new Log.LogError({ reason: new Log.Unavailable({ cause: "killed" }) })

export class Shop {
  isDead = false
  /** Called before each write to the log and each request to a service. The process stands still until a returned promise ends. */
  atPoint: () => Promise<unknown> | undefined = () => undefined
  private pause: Promise<unknown> | undefined
  private readonly world: World
  private readonly log: Log.Log
  private readonly tools: Tools
  private readonly worker: Fiber.Fiber<unknown, unknown>

  constructor(world: World, log: Log.Log) {
    this.world = world
    this.log = this.mortal(log)
    this.tools = makeTools(world, (serve) => this.remote(serve))
    const onPerson = (entry: Inbox.Entry) =>
      entry.review === "unfinished"
        ? Inbox.close(this.log, entry.id, "notHappened")
        : Effect.sync(() => world.alerts.push(entry))
    const work = Inbox.work(this.log, this.tools, {
      prefix: world.trip,
      review: true,
      waitFor: "2 seconds",
      undoFor: "10 seconds",
      onPerson
    })
    this.worker = Effect.runFork(world.story.has("worker") ? Effect.provide(work, silent) : Effect.void)
  }

  /** Returns "ok", or the message of the failure. */
  checkout(request: number, card: number, signal?: AbortSignal): Promise<string> {
    const { story, trip } = this.world
    const job = Session.run(jobs[story.program](this.tools, { trip, card }), { id: trip + request, log: this.log })
    return run(job, signal).then(
      () => "ok",
      (error: unknown) => String(error)
    )
  }

  async kill(): Promise<void> {
    this.isDead = true
    await sleep(0)
    await run(Fiber.interrupt(this.worker))
  }

  private reachPoint(): void {
    this.pause = this.atPoint() ?? this.pause
  }

  /** A request arrives even if its sender has died since. */
  private async remote<A>(serve: () => A): Promise<A> {
    this.reachPoint()
    await this.pause
    if (this.isDead) throw death
    return sleep(50)
      .then(serve)
      .finally(() => sleep(50))
  }

  private mortal(log: Log.Log): Log.Log {
    const ifAlive = <A>(request: () => Effect.Effect<A, Log.LogError>): Effect.Effect<A, Log.LogError> =>
      Effect.andThen(
        Effect.promise(async () => this.pause),
        () => (this.isDead ? Effect.fail(death) : request())
      )
    const point = Effect.sync(() => this.reachPoint())
    return {
      ...log,
      post: (session, mail) =>
        Effect.andThen(
          point,
          ifAlive(() => log.post(session, mail))
        ),
      open: (session) =>
        Effect.map(
          ifAlive(() => log.open(session)),
          (opened) => ({
            ...opened,
            flush: Effect.andThen(
              opened.flush,
              ifAlive(() => Effect.void)
            ),
            append: (tick) => {
              this.reachPoint()
              if (!this.isDead) opened.append(tick)
            }
          })
        )
    }
  }
}
