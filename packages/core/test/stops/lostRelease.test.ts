/**
 * A stopped tool starts no further call, so its developer must hear of a finalizer that tries to.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Logger from "effect/Logger"

const read = (name: string, effect: Effect.Effect<unknown> = Effect.void) =>
  Tool.make(name, { contract: Contract.readOnly, handler: () => effect })

let closed = 0
const [Open, Close] = [
  read("open"),
  read(
    "close",
    Effect.sync(() => closed++)
  )
]
const [open, close] = [Fanout.call(Open), Effect.orDie(Fanout.call(Close))]

type Work = Effect.Effect<unknown, unknown>
type Browse = (visit: Work, tools: ReadonlyArray<Tool.Any>) => Tool.Any

const composite =
  (handler: (visit: Work) => Effect.Effect<unknown, unknown, any>): Browse =>
  (visit, tools) =>
    Tool.composite("browse", { tools, handler: () => Effect.orDie(handler(visit)) })

const releasing: Record<string, Browse> = {
  acquireUseRelease: composite((visit) =>
    Effect.acquireUseRelease(
      open,
      () => visit,
      () => close
    )
  ),
  "the attempt's scope": composite((visit) =>
    Effect.andThen(
      Effect.acquireRelease(open, () => close),
      visit
    )
  ),
  finally: (visit, tools) =>
    Tool.composite("browse", {
      tools,
      execute: (_, { services }) => {
        const run = Effect.runPromiseWith(services)
        return run(Effect.andThen(open, visit)).finally(() => run(close))
      }
    })
}

const listen = Effect.fnUntraced(function* (program: Effect.Effect<unknown, unknown, any>) {
  const warnings: Array<string> = []
  const logger = Logger.make(({ message }) => warnings.push(String(message)))
  yield* Effect.provide(Effect.ignore(program as Work), Logger.layer([logger]))
  return warnings
})

const losingRace = (browse: Browse) => {
  const inUse = Latch.makeUnsafe()
  const Visit = read("visit", Effect.andThen(inUse.open, Effect.never))
  const tools = [browse(Fanout.call(Visit), [Open, Visit, Close]), read("archive", inUse.await)]
  return Fanout.run(Plan.firstSuccess(tools.map((tool) => Plan.call(tool, {} as never))))
}

it.effect.each(Object.keys(releasing))("warns of a release in %s that a stop has kept from starting", (form) =>
  Effect.gen(function* () {
    const stored = Session.run(losingRace(releasing[form]!), { id: "job", log: Log.memory() })
    for (const program of [losingRace(releasing[form]!), stored])
      assert.match((yield* listen(program))[0]!, /"browse" was stopped, so its call of "close" does not start/)
  })
)

it.effect.each(Object.keys(releasing))("says nothing of a release in %s that runs", (form) =>
  Effect.gen(function* () {
    const before = closed
    assert.isEmpty(yield* listen(Fanout.call(releasing[form]!(Effect.void, [Open, Close]), {} as never)))
    assert.strictEqual(closed, before + 1)
  })
)

it.effect("says nothing of a next step that a stop has made needless", () =>
  Effect.gen(function* () {
    assert.isEmpty(yield* listen(losingRace(composite((visit) => Effect.all([open, Effect.exit(visit), close])))))
  })
)
