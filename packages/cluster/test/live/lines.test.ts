/** `key` and `concurrency` on one runner. `linesOnPostgres.test.ts` has two. */
import { assert, it } from "@effect/vitest"
import { Inbox, Session } from "@toolscope/core"
import { Effect, Latch, Schema } from "effect"
import { readFileSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { Program, Runner } from "../../src/index.ts"
import { approve, awaitStatus, onRunner, until } from "./checkout.ts"
import { newFile } from "./files.ts"
import { byArticle, makeSales } from "./sales.ts"

const log = Effect.map(Runner.Runner, (runner) => runner.log)
const startAll = ({ Sale }: ReturnType<typeof makeSales>, ids: ReadonlyArray<string>) =>
  Effect.forEach(ids, (id) => Sale.start(id, "chair"), { discard: true })

it.live("a job keeps its key while it waits, and the others follow in the order of their starts", () => {
  const sales = makeSales(byArticle)
  const { Sale, sold } = sales
  return Effect.gen(function* () {
    yield* startAll(sales, ["asks", "z", "y", "x"])
    yield* awaitStatus(Sale, "asks", "AwaitsAnswer")
    yield* Sale.run("other article", "lamp")
    assert.deepStrictEqual([sold, (yield* Sale.status("z"))?._tag], [["other article"], "Queued"])
    yield* Effect.all([Sale.runToEnd("last", "chair"), approve("asks")], { concurrency: 2 })
    assert.deepStrictEqual(sold, ["other article", "asks", "z", "y", "x", "last"])
  }).pipe(onRunner(sales.live))
})

it.live("a job that waits gives its place up, and no more than the limit run", () => {
  const sales = makeSales({ concurrency: 3 })
  const ids = Array.from({ length: 20 }, (_, i) => `sale ${i}`)
  return Effect.gen(function* () {
    yield* startAll(sales, ["asks 1", "asks 2", "asks 3"])
    yield* Effect.forEach(ids, (id) => sales.Sale.runToEnd(id, "chair"), { concurrency: "unbounded" })
    assert.sameMembers(sales.sold, ids)
    assert.isAtMost(sales.load.most, 3)
    assert.isAbove(sales.load.most, 1)
  }).pipe(onRunner(sales.live))
})

const endings: Record<string, (sales: ReturnType<typeof makeSales>) => Effect.Effect<unknown, unknown, Runner.Runner>> =
  {
    "Program.stop": (sales) => sales.Sale.stop("asks"),
    "a stop through the log": () => Effect.flatMap(log, (one) => Session.stop(one, "asks")),
    "a deletion": () => Effect.flatMap(log, (one) => one.remove("asks"))
  }

it.live.each(Object.keys(endings))("%s frees the key of its holder", (ending) => {
  const sales = makeSales(byArticle)
  const { Sale, sold } = sales
  return Effect.gen(function* () {
    yield* startAll(sales, ["asks", "stopped", "stopped by id", "deleted", "next"])
    yield* awaitStatus(Sale, "asks", "AwaitsAnswer")
    assert.isTrue(yield* Sale.stop("stopped"))
    assert.isTrue(yield* Session.stop(yield* log, "stopped by id"))
    yield* (yield* log).remove("deleted")
    for (const id of ["stopped", "stopped by id"]) assert.strictEqual((yield* Sale.status(id))?._tag, "Failed")
    yield* Effect.andThen(endings[ending]!(sales), awaitStatus(Sale, "next", "Succeeded"))
    assert.deepStrictEqual(sold, ["next"])
  }).pipe(onRunner(sales.live))
})

it.live("a line that stands still alerts once, and moves when its dead holder is given up", () => {
  const sales = makeSales(byArticle, 500)
  const { alerts, Sale, sold } = sales
  return Effect.gen(function* () {
    yield* startAll(sales, ["dies", "first", "second"])
    yield* until(() => alerts.length === 2)
    assert.deepStrictEqual(
      alerts.map(({ session }) => session),
      ["dies", "first"]
    )
    assert.include(alerts[1]!.error, "queued behind dies, which has the same key")
    assert.strictEqual((yield* Sale.status("first"))?._tag, "Queued")
    yield* Inbox.close(yield* log, alerts[0]!.id, "kept")
    yield* awaitStatus(Sale, "second", "Succeeded")
    assert.deepStrictEqual([sold, alerts.length, (yield* Inbox.list(yield* log)).items], [["first", "second"], 2, []])
  }).pipe(onRunner(sales.live))
})

it.live("refuses a child with its parent's key, and runs one with another under a limit of one", () => {
  const { alerts, live, Sale, sold } = makeSales({ ...byArticle, concurrency: 1 })
  return Effect.gen(function* () {
    yield* Sale.runToEnd("parent", "chair")
    yield* Effect.andThen(
      Sale.start("parent alike", "chair"),
      until(() => alerts.length > 0)
    )
    assert.include(alerts[0]!.error, "has the key of its parent")
    assert.deepStrictEqual([sold, yield* Sale.status("child of parent alike")], [["child of parent"], undefined])
  }).pipe(onRunner(live))
})

it.live("refuses a key that is no text, and a limit that is no count, before anything is stored", () => {
  const { live, Sale } = makeSales({ key: () => undefined as never })
  assert.throws(() => Program.make("Sale", { input: Schema.String, concurrency: 0 }), "must be a positive integer")
  return Effect.gen(function* () {
    const defect = yield* Effect.catchDefect(Sale.start("sale", "chair"), Effect.succeed)
    assert.include(String(defect), 'the key of the Program "Sale" must be a string or a number')
    assert.isUndefined(yield* Sale.status("sale"))
  }).pipe(onRunner(live))
})

it.live.each([{}, { concurrency: 2 }])("a key holds for the jobs of a caller that has only %o", (limits) => {
  const sales = makeSales({ ...byArticle, ...limits })
  const ids = ["a", "b", "c", "d"]
  return Effect.gen(function* () {
    yield* startAll(makeSales(limits), ids)
    yield* until(() => sales.sold.length === 4)
    assert.deepStrictEqual([sales.sold.toSorted(), sales.load.most], [ids, 1])
  }).pipe(onRunner(sales.live))
})

it.live("alerts if the key fails for the job of a caller that lacks it", () => {
  const sales = makeSales({ key: () => undefined as never })
  return Effect.gen(function* () {
    yield* startAll(makeSales({}), ["a"])
    yield* until(() => sales.alerts.length > 0)
    assert.include(String(sales.alerts[0]!.error), "must be a string or a number")
    assert.deepStrictEqual([sales.sold, (yield* sales.Sale.status("a"))?._tag], [[], "AwaitsOperator"])
  }).pipe(onRunner(sales.live))
})

it.live("a deploy that removes the limit lets the queued jobs go", () =>
  Effect.gen(function* () {
    const [file, before, after] = [yield* newFile, makeSales({ concurrency: 1 }), makeSales({})]
    yield* startAll(before, ["slow", "a", "b"]).pipe(
      Effect.andThen(Effect.sleep(500)),
      onRunner(before.live, file, { drain: 0 })
    )
    yield* until(() => after.sold.length === 2).pipe(onRunner(after.live, file))
    assert.sameMembers(after.sold, ["a", "b"])
  })
)

it.live("the queued jobs of a golden log continue in their order", () =>
  Effect.gen(function* () {
    const [file, { live, Sale, sold }] = [yield* newFile, makeSales({ ...byArticle, concurrency: 2 })]
    {
      using database = new DatabaseSync(file)
      database.exec(readFileSync(new URL("../golden/0.14.0/lines.sql", import.meta.url), "utf8"))
    }
    yield* Effect.gen(function* () {
      assert.strictEqual((yield* Sale.status("z"))?._tag, "Queued")
      yield* Sale.start("last", "chair")
      yield* Effect.andThen(approve("asks"), awaitStatus(Sale, "last", "Succeeded"))
    }).pipe(onRunner(live, file))
    assert.deepStrictEqual(sold, ["asks", "z", "y", "last"])
  })
)

it.live("a job that is stopped in its line runs none of its code, even if that has no step", () => {
  const Count = Program.make("Count", { input: Schema.Int, key: () => "one line" })
  const begun: Array<number> = []
  const mayEnd = Latch.makeUnsafe()
  const live = Count.layer((number) =>
    Effect.suspend(() => (begun.push(number), number === 1 ? mayEnd.await : Effect.void))
  )
  return Effect.gen(function* () {
    for (const number of [1, 2, 3]) yield* Count.start(`count ${number}`, number)
    assert.isTrue(yield* Count.stop("count 2"))
    const { reason } = yield* Effect.flip(Count.run("count 2", 2))
    yield* Effect.andThen(mayEnd.open, Count.run("count 3", 3))
    assert.deepStrictEqual([begun, reason._tag, (yield* Count.status("count 2"))?._tag], [[1, 3], "Stopped", "Failed"])
  }).pipe(onRunner(live))
})

it.live("a job that is deleted just before its turn alerts nobody", () => {
  const sales = makeSales(byArticle)
  const { Sale, sold } = sales
  return Effect.gen(function* () {
    yield* startAll(sales, ["asks", "deleted", "next"])
    yield* awaitStatus(Sale, "asks", "AwaitsAnswer")
    yield* (yield* log).remove("deleted")
    yield* Effect.andThen(Sale.stop("asks"), awaitStatus(Sale, "next", "Succeeded"))
    assert.deepStrictEqual([sold, (yield* Inbox.list(yield* log)).items], [["next"], []])
  }).pipe(onRunner(sales.live))
})
