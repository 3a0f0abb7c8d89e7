import { afterEach, assert, describe, it, vi } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import { Clock, Effect, Fiber, Logger, Option } from "effect"

interface Pool {
  open: number
}
type Work = Effect.Effect<unknown, unknown>
type Program = (pool: Pool) => Work

const setup = Effect.sync((): Pool => ({ open: 0 }))
const invariant = (pool: Pool): boolean => pool.open === 0
const take = (pool: Pool) => Effect.sync(() => pool.open++)
const give = (pool: Pool) => Effect.sync(() => pool.open--)

const leaky = Effect.fnUntraced(function* (pool: Pool) {
  yield* take(pool)
  yield* Effect.ensuring(Effect.sleep(20), give(pool))
})
const careful: Program = (pool) =>
  Effect.acquireUseRelease(
    take(pool),
    () => Effect.sleep(20),
    () => give(pool)
  )

const toolOf = (work: Work, name: string = "query") =>
  Tool.make(name, { contract: Contract.readOnly, handler: () => Effect.orDie(work) })
const call = (work: Work, name?: string): Work => Fanout.call(toolOf(work, name))
const inJob = (code: Work, options: { readonly drain?: number } = {}): Work =>
  code.pipe(Session.resumable("job", options), Effect.provide(Log.layerMemory))

const places: Record<string, (work: Work) => Work> = {
  "a call": call,
  "a plan": (work) => Fanout.run(Plan.all([Plan.call(toolOf(work)), Plan.effect(Effect.void, Contract.readOnly)])),
  "a composite tool": (work) => {
    const inner = toolOf(work)
    return Fanout.call(Tool.composite("outer", { tools: [inner], handler: () => Fanout.call(inner) }))
  },
  "a job without a drain": (work) => inJob(call(work), { drain: 0 }),
  "a forked fiber": (work) => call(Effect.flatMap(Effect.forkChild(work), Fiber.join))
}

const sweeps: Record<
  string,
  (program: Program, options?: { readonly allowUnreached?: boolean }) => Effect.Effect<object, Error>
> = {
  everyStep: (program, options) => Sweep.everyStep({ setup, program, invariant }, options),
  everyRace: (program, options) =>
    Sweep.everyRace({ setup, actors: (pool) => ({ caller: program(pool) }), invariant }, options)
}

const recordWarnings = (): ReadonlyArray<string> => {
  const warnings: Array<string> = []
  vi.spyOn(process, "emitWarning").mockImplementation((text) => void warnings.push(String(text)))
  return warnings
}
const logInto = (lines: Array<string>) => Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
const readLogsOf = (sweep: Work): Effect.Effect<ReadonlyArray<string>, unknown> => {
  const lines: Array<string> = []
  return Effect.as(Effect.provide(sweep, logInto(lines)), lines)
}
const briefWrite: Program = (pool) => {
  const handler = () => Effect.uninterruptible(Effect.andThen(take(pool), give(pool)))
  return Fanout.call(
    Tool.make("write", { contract: Contract.request(), handler: () => Effect.andThen(handler(), Effect.void) })
  )
}
afterEach(() => void vi.restoreAllMocks())

describe.each(Object.entries(sweeps))("%s inside a handler", (sweepName, sweep) => {
  describe.each(Object.entries(places))("in %s", (_, place) => {
    it.effect("finds a gap, and quotes its line", () =>
      Effect.gen(function* () {
        const { message } = yield* Effect.flip(sweep((pool) => place(leaky(pool))))
        assert.include(message, "yield* Effect.ensuring(Effect.sleep(20), give(pool))")
      })
    )

    it.effect("passes correct code without a warning", () =>
      Effect.gen(function* () {
        const warnings = recordWarnings()
        const result = yield* sweep((pool) => place(careful(pool)))
        assert.notMatch(JSON.stringify(result), /unreached|not reached/)
        assert.isEmpty(warnings)
      })
    )
  })

  it.effect("names the line of a forked fiber that has no yield*, and not its parent's", () =>
    Effect.gen(function* () {
      const parent = Effect.fnUntraced(function* (pool: Pool) {
        const transfer = Effect.andThen(take(pool), give(pool))
        const child = yield* Effect.forkChild(transfer)
        yield* Fiber.join(child)
      })
      const { message } = yield* Effect.flip(sweep((pool) => call(parent(pool))))
      assert.include(message, "const transfer =")
    })
  )

  it.effect("says once that a handover has kept the stop from a handler", () =>
    Effect.gen(function* () {
      const warnings = recordWarnings()
      const sweepOfJob = sweep((pool) => inJob(call(leaky(pool), "spared")))
      yield* sweepOfJob
      assert.match(JSON.stringify(yield* sweepOfJob), /"unreached":\["spared"\]|not reached: the steps of `spared`/)
      assert.lengthOf(warnings, 1)
      assert.match(warnings[0]!, new RegExp(`^${sweepName} .*\`spared\`.*drain: 0.*allowUnreached: true`))
    })
  )

  it.effect("keeps that in the result, but does not warn, with allowUnreached", () =>
    Effect.gen(function* () {
      const warnings = recordWarnings()
      const result = yield* sweep((pool) => inJob(call(leaky(pool), "allowed")), { allowUnreached: true })
      assert.match(JSON.stringify(result), /"unreached":\["allowed"\]|not reached: the steps of `allowed`/)
      assert.isEmpty(warnings)
    })
  )

  const correctPrograms: Record<string, Program> = {
    "a composite tool": (pool) => call(call(careful(pool)), "outer"),
    "a composite tool that acquires through a call": (pool) =>
      call(
        Effect.acquireUseRelease(
          call(Effect.void),
          () => careful(pool),
          () => Effect.void
        ),
        "outer"
      ),
    "a write that never waits": briefWrite
  }
  it.effect.each(Object.keys(correctPrograms))("logs nothing for %s", (name) =>
    Effect.map(readLogsOf(sweep(correctPrograms[name]!)), (lines) => assert.deepStrictEqual(lines, []))
  )

  it.effect("still warns of a release that a stop keeps from starting", () =>
    Effect.gen(function* () {
      const browse = Effect.ensuring(Effect.sleep(5), Effect.ignore(Effect.timeout(call(Effect.void, "close"), 100)))
      const lines = yield* readLogsOf(sweep(() => call(browse, "browse")))
      assert.match(lines.join("\n"), /"browse" was stopped, so its call of "close" does not start/)
    })
  )

  it.effect("gives the warnings of a standstill to a logger that the program provides", () =>
    Effect.gen(function* () {
      const lines: Array<string> = []
      yield* sweep((pool) => Effect.provide(briefWrite(pool), logInto(lines)))
      assert.match(lines.join("\n"), /may have happened/)
    })
  )

  it.effect("does not lose the result of an inner handler that has returned", () =>
    Effect.gen(function* () {
      const program: Program = (pool) => {
        const compensate: Contract.Compensate = ({ value }) => (Option.isSome(value) ? give(pool) : Effect.void)
        const contract = Contract.make({ effect: "mutating", interruption: "anywhere", compensate })
        const book = Tool.make("book", { contract, handler: () => take(pool) })
        const handler = () => Effect.andThen(Fanout.call(book), Effect.die("sold out"))
        return Effect.exit(Fanout.atomic(Fanout.call(Tool.composite("trip", { tools: [book], handler }))))
      }
      assert.isUndefined(
        yield* Effect.match(sweep(program), { onFailure: ({ message }) => message, onSuccess: () => undefined })
      )
    })
  )
})

describe("a standstill of a handler", () => {
  it.effect("is replayed by the option in the report", () =>
    Effect.gen(function* () {
      const program: Program = (pool) => call(leaky(pool))
      const { reason } = yield* Effect.flip(Sweep.everyStep({ setup, program, invariant }))
      assert(reason._tag === "InvariantFailed")
      assert.isTrue(
        yield* Effect.isFailure(Sweep.everyStep({ setup, program, invariant }, { only: reason.moment.step }))
      )

      const race = { setup, actors: (pool: Pool) => ({ caller: program(pool) }), invariant }
      const { only } = yield* Effect.flip(Sweep.everyRace(race))
      assert.strictEqual((yield* Effect.flip(Sweep.everyRace(race, { only }))).reason._tag, "InvariantFailed")
    })
  )

  it.effect("leaves the run in which the handler outruns its stop", () =>
    Effect.gen(function* () {
      const program = Effect.fnUntraced(function* (pool: Pool) {
        let isClosed = false
        const query = Effect.gen(function* () {
          if (isClosed) return
          yield* Effect.sync(() => "build the query")
          yield* Effect.sync(() => (pool.open += Number(isClosed)))
        })
        yield* Effect.forkScoped(call(query))
        yield* Effect.ensuring(
          Effect.sleep(10),
          Effect.sync(() => (isClosed = true))
        )
      })
      const { reason } = yield* Effect.flip(Sweep.everyStep({ setup, program, invariant }))
      assert.strictEqual(reason._tag, "InvariantFailed")
    })
  )

  it.effect("takes no time, and counts as no further step", () =>
    Effect.gen(function* () {
      const { steps, swept } = yield* Sweep.everyStep(call(Effect.sleep(5)), (_, { step, time }) =>
        Effect.map(Clock.currentTimeMillis, (now) => step === 0 || now === time)
      )
      assert.strictEqual(swept, steps)
    })
  )

  it.effect("ends although a finalizer polls for the handler", () =>
    Effect.gen(function* () {
      const program = Effect.fnUntraced(function* (pool: Pool) {
        yield* Effect.forkScoped(
          call(
            Effect.acquireUseRelease(
              take(pool),
              () => Effect.yieldNow,
              () => give(pool)
            )
          )
        )
        yield* Effect.ensuring(Effect.sleep(10), Effect.repeat(Effect.yieldNow, { while: () => pool.open > 0 }))
      })
      assert.isTrue(yield* Effect.isSuccess(Sweep.everyStep({ setup, program, invariant })))
    })
  )
})
