/**
 * The replay of a finished job, for every log in SQL. Each worker opens a log of its own on one database.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import { extendStore, storeOf } from "@toolscope/core/internal/shared/store"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import type * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as SqlClient from "effect/sql/SqlClient"
import { SqlLog } from "../src/index.ts"

type Work<A = unknown> = Effect.Effect<A, any, any>

/** Each mail waits for its gate, if it has one. */
const makeOffice = () => {
  const sent: Array<string> = []
  const gates: Record<string, Work> = {}
  const definition = { parameters: Schema.Struct({ what: Schema.String }), contract: Contract.irreversible }
  const handler = ({ what }: { what: string }) =>
    Effect.suspend(() => (sent.push(what), Effect.orDie(gates[what] ?? Effect.void)))
  const mail = (what: string, approval: "always" | "never" = "never"): Work =>
    Fanout.call(Tool.make("mail", { ...definition, approval, handler }), { what })
  return { sent, gates, mail }
}

const run = (log: Log.Log, job: Work): Work<string> =>
  Effect.match(Effect.provideService(Session.resumable(job, "order"), Log.Current, log), {
    onSuccess: () => "finished",
    onFailure: (error: any) => error.reason?._tag ?? error._tag
  })

const glanceOf = (log: Log.Log) => storeOf(log).glance!

const owners = SqlClient.SqlClient.use((sql) => sql`SELECT owner FROM toolscope_sessions WHERE id = 'order'`)

/** `database` makes a client for an empty database. */
export const returnsFinishedJobs = (name: string, database: () => Layer.Layer<SqlClient.SqlClient, unknown>): void => {
  const test = (title: string, body: (office: ReturnType<typeof makeOffice>) => Generator<Work, void>) =>
    it.live(
      title,
      () =>
        Effect.provide(
          Effect.gen(() => body(makeOffice())),
          database()
        ) as Effect.Effect<void, unknown>
    )

  describe(name, () => {
    test("takes nothing over, also after an approval", function* ({ mail, sent }) {
      const log = yield* SqlLog.make()
      const job = mail("receipt", "always")
      assert.strictEqual(yield* run(log, job), "Suspended")
      yield* Session.answer(log, "order", (yield* Session.questions(log, "order"))[0]!.id, true)
      yield* run(log, job)
      // the used reply leaves the mailbox in the background
      yield* Effect.repeat(Effect.delay(glanceOf(log)("order"), "5 millis"), { while: ({ hasMail }) => hasMail })
      const before = yield* owners
      assert.deepStrictEqual(
        [yield* run(yield* SqlLog.make(), job), yield* owners, sent],
        ["finished", before, ["receipt"]]
      )
    })

    test("passes no wrapper by, not even a Proxy or a copy", function* ({ mail, sent }) {
      const log = yield* SqlLog.make()
      const job = (name: string) => Session.step("send", Effect.asVoid(mail(name)), { success: Schema.Void })
      const wrappers = {
        proxy: (method: any, wrapped: any) => new Proxy(method, { apply: (_, __, all) => wrapped(...all) }),
        copy: (method: any, wrapped: any) => Object.assign(wrapped, method)
      }
      yield* run(log, job("house"))
      for (const [tenant, wrap] of Object.entries(wrappers)) {
        const prefixed = (method: any) => wrap(method, (id: string, mail: unknown) => method(`${tenant}/${id}`, mail))
        yield* run({ open: prefixed(log.open), read: prefixed(log.read), post: prefixed(log.post) }, job(tenant))
      }
      assert.deepStrictEqual(sent, ["house", "proxy", "copy"])
    })

    test("reads a message that has come since", function* () {
      const log = yield* SqlLog.make()
      const heard: Array<unknown> = []
      const job = Effect.scoped(
        Effect.flatMap(Session.make(), ({ receive }) => Effect.map(receive, (all) => heard.push(...all)))
      )
      yield* run(log, job)
      yield* Session.send(log, "order", "hello")
      yield* run(yield* SqlLog.make(), job)
      assert.lengthOf(heard, 1)
    })

    test("takes over once a deploy has lengthened it", function* ({ mail, sent }) {
      yield* run(yield* SqlLog.make(), mail("receipt"))
      for (let i = 0; i < 2; i++)
        assert.strictEqual(yield* run(yield* SqlLog.make(), Effect.all([mail("receipt"), mail("invoice")])), "finished")
      assert.deepStrictEqual(sent, ["receipt", "invoice"])
    })

    test("leaves a living owner alone that has begun the new part", function* ({ gates, mail, sent }) {
      yield* run(yield* SqlLog.make(), mail("receipt"))
      const [hasLooked, isSending, mayEnd] = [Latch.makeUnsafe(), Latch.makeUnsafe(), Latch.makeUnsafe()]
      gates["invoice"] = Effect.andThen(isSending.open, mayEnd.await)
      const longer = (first: Work) => Effect.all([first, mail("receipt"), mail("invoice"), mail("survey")])
      const slow = yield* Effect.forkChild(
        run(yield* SqlLog.make(), longer(Effect.andThen(hasLooked.open, isSending.await)))
      )
      yield* hasLooked.await
      const quick = yield* Effect.forkChild(run(yield* SqlLog.make(), longer(Effect.void)))
      assert.strictEqual(yield* Fiber.join(slow), "Replaced")
      yield* mayEnd.open
      assert.deepStrictEqual([yield* Fiber.join(quick), sent], ["finished", ["receipt", "invoice", "survey"]])
    })

    test("continues for an owner that has stored a step during the takeover", function* ({ mail, sent }) {
      const [log, other] = [yield* SqlLog.make(), yield* SqlLog.make()]
      yield* run(other, mail("receipt"))
      const longer = Effect.all([mail("receipt"), mail("invoice"), mail("survey")])
      const overtake = yield* Effect.cached(run(other, Effect.all([mail("receipt"), mail("invoice")])))
      const open = ((id: string) => Effect.andThen(overtake, log.open(id))) as Log.Log["open"]
      assert.deepStrictEqual(
        [yield* run(extendStore({ ...log, open }, { glance: glanceOf(log) }), longer), sent],
        ["finished", ["receipt", "invoice", "survey"]]
      )
    })
  })
}
