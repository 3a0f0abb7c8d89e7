/** The same jobs as a `Program` and on DBOS, for `ratios.ts`. Call number `i` of the job `id` runs `write("id/i")`. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import assert from "node:assert"

/**
 * `calls` makes `count` writes. A `listener` makes each after a signal. A `parent` runs `count` children with one write,
 * five at a time. All `queued` jobs have one key, and one write.
 */
type Kind = "calls" | "listener" | "parent" | "queued"

const Input = Schema.Struct({ id: Schema.String, count: Schema.Int, isFollowed: Schema.optionalKey(Schema.Boolean) })
type Input = typeof Input.Type

export interface App {
  readonly run: (kind: Kind, input: Input) => Promise<unknown>
  readonly start: (kind: Kind, input: Input) => Promise<unknown>
  readonly signal: (id: string, number: number) => Promise<unknown>
  /** Starts a job whose write needs an approval. Returns the function that gives it. */
  readonly startApproval: (id: string) => Promise<() => Promise<unknown>>
  /** Reports the result of each call of a listener, until it has ended. */
  readonly follow: (id: string, onResult: (value: unknown) => void) => Promise<unknown>
  /** Lists the latest jobs of the kind `calls` that have succeeded. */
  readonly countPage: (limit: number) => Promise<number>
  readonly prepareQueue: () => Promise<unknown>
}

type Write = (call: string) => Promise<string>

const openProgram = async (url: string, write: Write): Promise<App> => {
  const { Program, Runner } = await import("@toolscope/cluster")
  const { Contract, Fanout, Session, Signal, Tool } = await import("@toolscope/core")
  const fields = {
    parameters: Schema.Struct({ id: Schema.String }),
    success: Schema.String,
    contract: Contract.request(),
    // the first job under a key keeps its call open while all others start
    timeout: "1 hour" as const,
    handler: ({ id }: { readonly id: string }) => Effect.promise(() => write(id))
  }
  const [Write, Pay] = [Tool.make("write", fields), Tool.make("pay", { ...fields, approval: "always" })]
  const Go = Signal.make("go", Schema.Boolean)
  const call = (id: string) => Effect.asVoid(Effect.orDie(Fanout.call(Write, { id })))
  const programs = {
    calls: Program.make("calls", { input: Input }),
    listener: Program.make("listener", { input: Input }),
    parent: Program.make("parent", { input: Input }),
    queued: Program.make("queued", { input: Input, key: () => "one" })
  }
  const Approval = Program.make("approval", { input: Schema.String })
  const runChild = (id: string) => Effect.orDie(programs.calls.run(id, { id, count: 1 }))
  const layers = Layer.mergeAll(
    programs.calls.layer(({ count, id }) =>
      Effect.forEach(Array(count).keys(), (i) => call(`${id}/${i}`), { discard: true })
    ),
    programs.listener.layer(({ count, id }) =>
      Effect.forEach(Array(count).keys(), (i) => Effect.andThen(Go.await, call(`${id}/${i}`)), { discard: true })
    ),
    programs.parent.layer(({ count, id }) =>
      Effect.forEach(Array(count).keys(), (i) => runChild(`${id}:${i}`), { concurrency: 5, discard: true })
    ),
    programs.queued.layer(({ id }) => call(`${id}/0`)),
    Approval.layer((id) => Effect.asVoid(Effect.orDie(Fanout.call(Pay, { id: `${id}/0` }))))
  )
  const app = ManagedRuntime.make(Layer.provideMerge(layers, Runner.postgres(url)))
  const { log } = await app.runPromise(Effect.service(Runner.Runner))
  return {
    run: (kind, input) => app.runPromise(programs[kind].run(input.id, input)),
    start: (kind, input) => app.runPromise(programs[kind].start(input.id, input)),
    signal: (id, number) => app.runPromise(Go.send(log, id, true, { id: `event ${number}` })),
    startApproval: async (id) => {
      const { reason } = await app.runPromise(Effect.flip(Approval.run(id, id)))
      const question = reason._tag === "Suspended" ? reason.questions[0] : undefined
      assert(question !== undefined)
      return () => app.runPromise(Session.answer(log, id, question.id, true))
    },
    follow: (id, onResult) =>
      app.runPromise(
        Stream.runForEach(programs.listener.events(id), (event) =>
          Effect.sync(() => {
            if (event.type === "fanout.closed") onResult(event.report.calls[0]?.value)
          })
        )
      ),
    countPage: async (limit) =>
      (await app.runPromise(programs.calls.list({ status: "Succeeded", limit }))).items.length,
    prepareQueue: () => Promise.resolve()
  }
}

const openDbos = async (url: string, write: Write): Promise<App> => {
  const { openDbosApp } = await import(new URL("peer/dbos.mjs", import.meta.url).href)
  return openDbosApp(url, write)
}

export const apps = { program: openProgram, dbos: openDbos }
