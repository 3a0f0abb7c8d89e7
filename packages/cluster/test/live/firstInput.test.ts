/**
 * A job runs only with the input that began it. In the golden logs, Ada has paid in the session `paid`, and waits for an approval in `waits`.
 */
import { assert, describe, it } from "@effect/vitest"
import { Session } from "@toolscope/core"
import { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { readFileSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { Program, type ProgramError, Runner } from "../../src/index.ts"
import { entityOf } from "../../src/internal/protocol.ts"
import { approve, awaitStatus, Checkout, makeCheckout, onRunner, Order, until } from "./checkout.ts"
import { newFile } from "./files.ts"

const ada = { user: "Ada", cents: 500 }
const bob = { user: "Bob", cents: 500 }

const assertRefused = <A, R>(request: Effect.Effect<A, ProgramError.ProgramError, R>, words = "another input") =>
  Effect.map(Effect.flip(request), ({ message, reason }) => {
    assert.strictEqual(reason._tag, "Diverged")
    assert.include(message, words)
  })

const execute = (file: string, sql: string): void => {
  using database = new DatabaseSync(file)
  database.exec(sql)
}

const countRecords = (file: string): unknown => {
  using database = new DatabaseSync(file)
  return database
    .prepare("SELECT COUNT(*) AS n FROM toolscope_mail WHERE body IS NOT NULL AND session LIKE 'order%'")
    .get()?.["n"]
}

const restore = (file: string, golden: string): void =>
  execute(file, `PRAGMA foreign_keys = OFF; ${readFileSync(new URL(`../golden/${golden}`, import.meta.url), "utf8")}`)

describe("a request with another input", () => {
  it.live("neither continues an approved job nor gets its result", () => {
    const { live, payers } = makeCheckout()
    return Effect.gen(function* () {
      yield* Effect.flip(Checkout.run("order", ada))
      yield* approve("order")
      yield* assertRefused(Checkout.run("order", bob))
      yield* assertRefused(Checkout.start("order", bob), "Use a new id only for new work")
      assert.strictEqual(yield* Checkout.run("order", { cents: 500, user: "Ada" }), "paid 500")
      yield* assertRefused(Checkout.run("order", bob))
      assert.deepStrictEqual(payers, ["Ada"])
    }).pipe(onRunner(live))
  })

  it.live("differs by a null, but not by a field that is undefined", () => {
    const input = Schema.Struct({ note: Schema.optional(Schema.String), seat: Schema.optionalKey(Schema.Null) })
    const Trip = Program.make("Trip", { input })
    return Effect.gen(function* () {
      yield* Trip.run("trip", {})
      yield* Trip.run("trip", { note: undefined })
      yield* assertRefused(Trip.run("trip", { seat: null }))
    }).pipe(onRunner(Trip.layer(() => Effect.void)))
  })

  it.live("loses or wins as a whole, if both come at once", () => {
    const { live, payers } = makeCheckout()
    return Effect.gen(function* () {
      for (const send of [Checkout.run, Checkout.start]) {
        const id = `order ${payers.length}`
        const users = ["Ada", "Bob", "Eve"]
        const request = (user: string) =>
          Effect.exit(Effect.asVoid<unknown, ProgramError.ProgramError, Runner.Runner>(send(id, { user, cents: 50 })))
        const exits = yield* Effect.forEach(users, request, { concurrency: "unbounded" })
        const status = yield* awaitStatus(Checkout, id, "Succeeded")
        const winners = users.filter((_, i) => Exit.isSuccess(exits[i]!))
        assert.deepStrictEqual([[status?.input.user], [payers.at(-1)]], [winners, winners])
      }
      assert.lengthOf(payers, 2)
    }).pipe(onRunner(live))
  })

  it.live("is refused by the owner, if it has come past its caller's check", () => {
    const { live, payers } = makeCheckout()
    return Effect.gen(function* () {
      const { cluster, log } = yield* Runner.Runner
      yield* Effect.flip(Checkout.run("order", ada))
      const client = yield* Context.get(cluster, Sharding).makeClient(entityOf("Checkout"))
      const request = { request: JSON.stringify(bob), incarnation: yield* log.incarnation("order") }
      yield* approve("order")
      assert.include(yield* client("order").Run(request), "another input")
      yield* awaitStatus(Checkout, "order", "Succeeded")
      assert.deepStrictEqual(payers, ["Ada"])
    }).pipe(onRunner(live))
  })

  it.live("includes an equal input to another Program", () => {
    const Refund = Program.make("Refund", { input: Order, success: Schema.String })
    const refund = Refund.layer(() => Effect.succeed("refunded"))
    return Effect.gen(function* () {
      yield* Checkout.run("order", { ...ada, cents: 50 })
      yield* assertRefused(Refund.run("order", { ...ada, cents: 50 }), 'a job of the Program "Checkout"')
      assert.isUndefined(yield* Refund.status("order"))
    }).pipe(onRunner(Layer.merge(makeCheckout().live, refund)))
  })

  it.live("is refused if the first input can no longer be decoded, until somebody adopts the job", () =>
    Effect.gen(function* () {
      const file = yield* newFile
      yield* Effect.flip(Checkout.run("order", ada)).pipe(onRunner(makeCheckout().live, file))
      const Next = Program.make("Checkout", { input: Schema.Struct({ tenant: Schema.String }) })
      const tenants: Array<string> = []
      const next = Next.layer(({ tenant }) => Effect.sync(() => void tenants.push(tenant)))
      yield* Effect.gen(function* () {
        assert.strictEqual((yield* Effect.flip(Next.run("order", { tenant: "Bob" }))).reason._tag, "Unreadable")
        yield* Next.adopt("order", { tenant: "Ada" })
        yield* until(() => tenants.length > 0)
        assert.notInclude(tenants, "Bob")
      }).pipe(onRunner(next, file))
    })
  )
})

describe("a job that 0.12 began", () => {
  const restoreOld = (hasRequests: boolean) =>
    Effect.map(newFile, (file) => {
      restore(file, "0.12.0/checkout.sql")
      if (hasRequests) restore(`${file}-runner`, "0.12.0/checkout-runner.sql")
      return file
    })

  it.live("has the input of the request that the cluster still stores, and continues by itself", () =>
    Effect.gen(function* () {
      const { live, payers } = makeCheckout()
      yield* Effect.gen(function* () {
        yield* approve("waits")
        yield* assertRefused(Checkout.run("waits", bob))
        yield* assertRefused(Checkout.run("paid", { ...bob, cents: 50 }))
        assert.deepStrictEqual((yield* awaitStatus(Checkout, "waits", "Succeeded"))?.input, ada)
        assert.strictEqual(yield* Checkout.run("paid", { ...ada, cents: 50 }), "paid 50")
      }).pipe(onRunner(live, yield* restoreOld(true)))
      assert.deepStrictEqual(payers, ["Ada"])
    })
  )

  it.live("reaches a person once that request is gone, and keeps the input of its next request", () =>
    Effect.gen(function* () {
      const { alerts, live, payers } = makeCheckout()
      yield* Effect.gen(function* () {
        yield* approve("waits")
        yield* until(() => alerts.length > 0)
        assert.include(alerts[0]?.error, "Pass that input to the Program's start")
        assert.isEmpty(payers)
        assert.strictEqual(yield* Checkout.run("waits", ada), "paid 500")
        yield* assertRefused(Checkout.run("waits", bob))
      }).pipe(onRunner(live, yield* restoreOld(false)))
      assert.deepStrictEqual(payers, ["Ada"])
    })
  )

  it.live("still replays its end then, and no such request becomes the first one", () =>
    Effect.gen(function* () {
      const { live, payers } = makeCheckout()
      yield* Effect.gen(function* () {
        yield* Effect.flip(Checkout.run("paid", { ...bob, cents: 70 }))
        assert.strictEqual(yield* Checkout.run("paid", { ...ada, cents: 50 }), "paid 50")
        assert.isUndefined(yield* Checkout.status("paid"))
        assert.strictEqual(yield* Session.status((yield* Runner.Runner).log, "paid"), "succeeded")
      }).pipe(onRunner(live, yield* restoreOld(false)))
      assert.isEmpty(payers)
    })
  )
})

describe("the stored input and result", () => {
  it.live("are read as 0.13 wrote them", () =>
    Effect.gen(function* () {
      const file = yield* newFile
      restore(file, "0.13.0/checkout.sql")
      const { live, payers } = makeCheckout()
      yield* Effect.gen(function* () {
        const input = { ...ada, cents: 50 }
        assert.deepStrictEqual(yield* Checkout.status("paid"), { _tag: "Succeeded", input, value: "paid 50" })
        yield* assertRefused(Checkout.run("waits", bob))
        yield* approve("waits")
        yield* awaitStatus(Checkout, "waits", "Succeeded")
      }).pipe(onRunner(live, file))
      assert.deepStrictEqual(payers, ["Ada"])
    })
  )

  it.live("are refused at once if a later release wrote them", () =>
    Effect.gen(function* () {
      const file = yield* newFile
      restore(file, "0.13.0/checkout.sql")
      execute(file, `UPDATE toolscope_mail SET body = replace(body, '"version":1', '"version":2')`)
      const error = yield* Effect.flip(Checkout.run("waits", ada)).pipe(onRunner(makeCheckout().live, file))
      assert.strictEqual(error.reason._tag, "Unreadable")
    })
  )

  it.live("are outside the job's own mailbox, and are deleted with the session", () =>
    Effect.gen(function* () {
      const file = yield* newFile
      yield* Effect.gen(function* () {
        const { log } = yield* Runner.Runner
        yield* Checkout.run("order", { ...ada, cents: 50 })
        assert.deepStrictEqual([yield* log.mail("order"), countRecords(file)], [[], 2])
        yield* log.remove("order")
        assert.deepStrictEqual([yield* Checkout.status("order"), countRecords(file)], [undefined, 0])
      }).pipe(onRunner(makeCheckout().live, file))
    })
  )

  it.live("do not pass to the next session with that id, if they have outlasted the deletion of theirs", () =>
    Effect.gen(function* () {
      const file = yield* newFile
      const { live, payers } = makeCheckout()
      yield* Effect.gen(function* () {
        yield* Checkout.run("order", { ...ada, cents: 50 })
        execute(
          file,
          "DELETE FROM toolscope_sessions; DELETE FROM toolscope_ticks; DELETE FROM toolscope_mail WHERE session = 'order'"
        )
        assert.strictEqual(yield* Checkout.run("order", { ...bob, cents: 60 }), "paid 60")
      }).pipe(onRunner(live, file))
      assert.deepStrictEqual(payers, ["Ada", "Bob"])
    })
  )
})
