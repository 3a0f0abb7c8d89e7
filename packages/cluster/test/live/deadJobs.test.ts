/** What the log says of a job that has died, and what its next run does. `mending.test.ts` has the ordinary cases. */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Session, Tool } from "@toolscope/core"
import { Cause, Effect, Layer, Logger, Schema } from "effect"
import { Program } from "../../src/index.ts"
import { onRunner } from "./checkout.ts"
import { newFile } from "./files.ts"

const Letter = Program.make("Letter", { input: Schema.Void, success: Schema.String })
const runLetter = Letter.run("letter", undefined)

/** Serves this code, and collects what its runner logs. */
const serve = (code: Effect.Effect<unknown, unknown>) => {
  const lines: Array<string> = []
  const logger = Logger.make(({ cause, message }) => void lines.push(`${String(message)}\n${Cause.pretty(cause)}`))
  const layer = Letter.layer(() => Effect.orDie(Effect.map(code, String)))
  return { lines, live: Layer.provide(layer, Logger.layer([logger])) }
}

it.live.each(["before", "after"])("runs the fixed handler of a composite tool that has died %s its write", (when) => {
  let isFixed = false
  let payments = 0
  const Pay = Tool.make("pay", { contract: Contract.request(), handler: () => Effect.sync(() => ++payments) })
  const bug = Effect.suspend(() => (isFixed ? Effect.void : Effect.die(new TypeError("a bug"))))
  const pay = Fanout.call(Pay)
  const handler = () => (when === "before" ? Effect.andThen(bug, pay) : Effect.tap(pay, bug))
  const { live } = serve(Fanout.call(Tool.composite("checkout", { tools: [Pay], failure: Schema.Unknown, handler })))
  return Effect.gen(function* () {
    for (const _ of [1, 2]) assert.include(String(yield* Effect.exit(runLetter)), "a bug")
    isFixed = true
    assert.deepStrictEqual([yield* runLetter, payments], ["1", 1])
  }).pipe(onRunner(live))
})

it.live("repeats no write of whose failure the handler of a composite tool has died", () => {
  let requests = 0
  const execute = async () => (requests++, Promise.reject({ status: 402 }))
  const Pay = Tool.fromPromise("pay", { contract: Contract.request(), execute })
  const handler = () => Effect.catch(Fanout.call(Pay), () => Effect.die(new TypeError("a bug")))
  const { live } = serve(Fanout.call(Tool.composite("checkout", { tools: [Pay], handler })))
  return Effect.gen(function* () {
    for (const _ of [1, 2, 3]) assert.include(String(yield* Effect.exit(runLetter)), "Session.retry")
    assert.strictEqual(requests, 1)
  }).pipe(onRunner(live))
})

const url = "https://rates.invalid/?appid=sk-secret"
const errors: Record<string, () => unknown> = {
  "its message": () => new Error(`403 for ${url}`),
  "its cause": () => new Error("no rates", { cause: new Error(`403 for ${url}`) }),
  "a URL without a scheme": () => new Request("rates.invalid/?appid=sk-secret"),
  "a header": () => new Headers({ key: "sk-secret\nline" })
}

it.live.each(Object.keys(errors))("shows no key that a defect quotes in %s", (place) => {
  const bug = Effect.suspend(() => Effect.die(errors[place]!()))
  const { lines, live } = serve(Session.step("rates", bug, { success: Schema.String }))
  return Effect.gen(function* () {
    yield* Effect.exit(runLetter)
    assert.include(lines.join(), "job letter has died")
    assert.notInclude(JSON.stringify([lines, yield* Letter.status("letter")]), "sk-secret")
  }).pipe(onRunner(live))
})

it.live("does not say again after a deploy that a job cannot continue", () =>
  Effect.gen(function* () {
    const file = yield* newFile
    const [broken, fixed] = [serve(Effect.die("a bug")), serve(Effect.succeed("hello"))]
    yield* onRunner(broken.live, file)(Effect.exit(runLetter))
    assert.include(broken.lines.join(), "session letter cannot continue")
    assert.strictEqual(yield* onRunner(fixed.live, file)(Effect.delay(runLetter, "2 seconds")), "hello")
    assert.isEmpty(fixed.lines)
  })
)
