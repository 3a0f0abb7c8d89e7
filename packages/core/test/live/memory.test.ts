/**
 * A session may serve one chat for months. The garbage collector must be able to free each fan-out that has ended.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Quarantine, Question, Questions, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { Scope } from "effect/Scope"
import { setImmediate } from "node:timers/promises"
import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"

setFlagsFromString("--expose-gc")
setFlagsFromString("--allow-natives-syntax")
// a function that waits for V8's background compiler holds objects, and on a busy machine it waits long
const collect = runInNewContext("() => (%FinalizeOptimization(), gc())") as () => void

type Task = Effect.Effect<unknown, unknown, Scope>

const compensate = () => Effect.void
const gated = Contract.make({ effect: "additive", commit: "marked", repeat: "keyed", compensate })
const commit = Commit.run(() => Effect.void)
const ask = Question.ask({ prompt: "Continue?", schema: Schema.Boolean })

const toolOf = (contract: Contract.Contract, work: Effect.Effect<unknown, unknown>, approval?: "always") =>
  Tool.make("tool", { contract, handler: () => Effect.orDie(Effect.asVoid(work)), ...(approval && { approval }) })

const tools: Record<string, () => ReturnType<typeof toolOf>> = {
  reads: () => toolOf(Contract.readOnly, Effect.sleep(1)),
  "commits at start": () => toolOf(Contract.make({ effect: "additive", compensate }), Effect.void),
  "passes the gate": () => toolOf(gated, commit),
  "needs an approval": () => toolOf(gated, commit, "always"),
  asks: () => toolOf(Contract.readOnly, ask),
  "has a child run": () => toolOf(gated, Fanout.run(Plan.call(toolOf(gated, Effect.andThen(ask, commit)))))
}

type Body = (run: (plan: Plan.Any) => Task) => Task

const inSession = (body: Body): Task => Effect.flatMap(Session.make({ keep: 1 }), ({ fanout }) => body(fanout as never))
const stored = (program: Task): Task => Session.run(program, { id: "s", log: Log.memory() })

const owners: Record<string, (body: Body) => Task> = {
  "a session": inSession,
  "a stored program": (body) => stored(body(Fanout.run as never)),
  "a session in a stored program": (body) => stored(inSession(body)),
  "a handler": (body) => Fanout.run(Plan.effect(Effect.scoped(body(Fanout.run as never)), gated)),
  "a handler that sets deadlines": (body) =>
    owners["a handler"]!((run) => body((plan) => run(Plan.deadline(plan, "1 hour")))),
  "a handler with a time budget": (body) =>
    Fanout.run(Plan.effect(Effect.scoped(body(Fanout.run as never)), gated), { budget: { wallClock: "1 hour" } }),
  "a handler in a stored program": (body) => stored(owners["a handler"]!(body))
}

const yes = Questions.answering(({ id }, { answer }) => answer(id, true))

for (const [owner, around] of Object.entries(owners))
  describe(`${owner} frees a fan-out that has ended`, () => {
    for (const [kind, make] of Object.entries(tools))
      it(`if its call ${kind}`, async () => {
        const body: Body = Effect.fnUntraced(function* (run) {
          const watched: Array<WeakRef<object>> = []
          // obsolete timers are removed in batches of 64, so we watch only the first fan-outs
          for (let i = 0; i < 100; i++) {
            const tool = make()
            if (i < 20) watched.push(new WeakRef(tool))
            yield* run(Plan.atomic(Plan.call(tool)))
          }
          // a `WeakRef` holds its target until the current task ends
          yield* Effect.promise(() => setImmediate().then(() => collect()))
          return watched.filter((tool) => tool.deref() !== undefined).length
        })
        assert.strictEqual(await Effect.runPromise(Effect.scoped(Effect.provide(around(body), yes))), 0)
      })
  })

for (const [kind, contract] of Object.entries({
  write: Contract.irreversible,
  "write with an undo": Contract.compensable({ compensate })
}))
  it.each([false, true])(
    `a ${kind} that never ends stays in the quarantine without its fan-out; with a log: %s`,
    async (isStored) => {
      const [log, quarantine] = [Log.memory(), Quarantine.make()]
      const abandon = async () => {
        const tool = Tool.fromPromise("hangs", { contract, timeout: 1, execute: () => new Promise(() => {}) })
        const call = Effect.ignore(Fanout.call(tool, {}, { drain: 1 }))
        await Effect.runPromise(
          Effect.provideService(isStored ? Session.run(call, { id: "s", log }) : call, Quarantine.Current, quarantine)
        )
        return new WeakRef(tool)
      }
      const watched = await abandon()
      for (let i = 0; i < 3; i++) await setImmediate().then(() => collect())
      assert.isUndefined(watched.deref())
      assert.deepInclude(quarantine.list()[0], { tool: "hangs", mayAct: true })
      assert.strictEqual((await Effect.runPromise(log.read("s"))).length > 0, isStored)
    }
  )
