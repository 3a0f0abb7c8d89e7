/**
 * A program may put results and errors into its next plan. If they changed on replay, it would diverge.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { inspect } from "node:util"
import * as z from "zod"
import { read } from "../replays.ts"

const isSameOnReplay = (program: Effect.Effect<unknown, unknown>) =>
  Effect.gen(function* () {
    const run = Session.run(program, { id: "s", log: Log.memory() })
    const first = inspect(yield* run, { depth: 9 })
    assert.strictEqual(inspect(yield* run, { depth: 9 }), first)
  })

const promised = (execute: () => Promise<unknown>, success?: z.ZodType) =>
  Fanout.run(Plan.call(Tool.fromPromise("t", { contract: Contract.readOnly, execute, ...(success && { success }) })))

describe("a result is the same on replay", () => {
  const User = Schema.Struct({ id: Schema.Int, name: Schema.NullishOr(Schema.String) })
  const users = {
    "its keys in another order": { name: "Ada", id: 1 },
    "a field that its schema lacks": { id: 1, name: "Ada", role: "admin" },
    "undefined where null is allowed too": { id: 1, name: undefined }
  }
  for (const [name, user] of Object.entries(users))
    it.effect(`with ${name}`, () => isSameOnReplay(Session.step("user", Effect.succeed(user), { success: User })))

  it.effect("with its keys in another order than its Standard Schema has", () => {
    const success = z.object({ id: z.number(), name: z.string() }) as unknown as typeof User
    const handler = () => Effect.succeed({ name: "Ada", id: 1 })
    return isSameOnReplay(Fanout.run(Plan.call(Tool.make("user", { success, contract: Contract.readOnly, handler }))))
  })

  const binary = {
    "a Buffer": { pdf: Buffer.from("%PDF"), notes: ["\u0000bytes 0", "bytes:0"] },
    "a part of a buffer": [new Uint8Array([1, 2, 3]).subarray(1), new Uint8Array()],
    "an array of floats": new Float32Array([0.5, -1]),
    "an ArrayBuffer": new Uint8Array([1, 2]).buffer
  }
  for (const [name, value] of Object.entries(binary))
    it.effect(`with ${name} and no schema`, () => isSameOnReplay(promised(() => Promise.resolve(value))))

  it.effect("with a value that has its own JSON form, such as a URL", () =>
    isSameOnReplay(
      Effect.map(
        promised(() => Promise.resolve(new URL("https://example.com/7"))),
        String
      )
    )
  )

  it.effect("with the fields of a value, although its JSON form hides them", () => {
    const price = { cents: 1_200, toJSON: () => "12.00 USD" }
    return isSameOnReplay(
      Effect.map(
        promised(() => Promise.resolve(price)),
        (value) => Object(value).cents
      )
    )
  })

  const transformed = {
    "makes a date": [z.object({ at: z.coerce.date() }), { at: "2020-01-01" }],
    "makes a date beside bytes": [z.object({ at: z.coerce.date(), pdf: z.any() }), { at: 0, pdf: Buffer.from("%") }],
    "makes a bigint": [z.coerce.bigint(), "12"],
    "would change its own output again": [z.number().transform((cents) => cents / 100), 5_000],
    "refuses its own output": [z.string().transform((text) => text.length), "abc"]
  } as const
  for (const [name, [success, answer]] of Object.entries(transformed))
    it.effect(`if its Standard Schema ${name}`, () => isSameOnReplay(promised(() => Promise.resolve(answer), success)))
})

class NotFound extends Data.TaggedError("NotFound")<{ readonly id: number }> {}

/** The parts of an error that a program is likely to read. */
const partsOf = (error: unknown): unknown => {
  if (!(error instanceof Error)) return error
  const { _tag, cause, code, message, name, reason } = error as Error & Record<string, unknown>
  return { _tag, code, message, name, reason: Object(reason)._tag, cause: partsOf(cause) }
}

const errors = {
  "a tagged error without a message": new NotFound({ id: 1 }),
  "an error with a cause": new TypeError("fetch failed", {
    cause: Object.assign(new Error("refused"), { code: "ECONNREFUSED", reason: { _tag: "Transport" } })
  })
}
for (const [name, error] of Object.entries(errors))
  describe(`${name} is the same on replay`, () => {
    const ways = {
      "as a defect": Fanout.run(read(Effect.die(error))),
      "as a rejection": promised(() => Promise.reject(error)),
      "from a step": Session.step("s", Effect.fail(error), { success: Schema.Void }),
      "from a step that may fail with anything": Session.step("s", Effect.fail(error), {
        success: Schema.Void,
        failure: Schema.Unknown
      })
    }
    for (const [way, program] of Object.entries<Effect.Effect<unknown, unknown>>(ways))
      it.effect(way, () => isSameOnReplay(Effect.map(Effect.flip(program), partsOf)))
  })

it.effect("an undeclared error keeps its bigints and its lists of errors", () => {
  const causes = [new NotFound({ id: 1 }), "timeout"]
  const errors = [
    Object.assign(new Error("overdrawn"), { cents: -(2n ** 70n), causes }),
    new AggregateError(causes, "every mirror failed"),
    // a list with a hole is omitted
    Object.assign(new Error("one mirror failed"), { byMirror: Object.assign([], { 2: new Error("down") }) })
  ]
  return Effect.forEach(errors, (error) =>
    Session.step("s", Effect.fail(error), { success: Schema.Void, failure: Schema.Unknown }).pipe(
      Effect.flip,
      Effect.map((e: any) => [e.cents, (e.causes ?? e.errors)?.map(partsOf)]),
      isSameOnReplay
    )
  )
})

it.effect("the log omits the objects in the cause of a rejection, which may hold credentials", () =>
  Effect.gen(function* () {
    const url = new URL("https://example.com/?key=sk-live")
    const cause = Object.assign(new Error("401"), { url, config: { headers: { authorization: "sk-live" } } })
    const error = Object.assign(new Error("payment failed", { cause }), { url })
    const [log, program] = [Log.memory(), promised(() => Promise.reject(error))]
    yield* Session.run(Effect.flip(program), { id: "s", log })
    assert.notInclude(JSON.stringify(yield* log.read("s")), "sk-live")
  })
)

it.effect("an undo in the same process gets the handler's own answer", () =>
  Effect.gen(function* () {
    const [answer, undone] = [{ id: 1, token: "t" }, [] as Array<unknown>]
    const Book = Tool.make("book", {
      success: Schema.Struct({ id: Schema.Int }),
      contract: Contract.compensable({
        compensate: ({ value }) => Effect.sync(() => undone.push(...Option.toArray(value)))
      }),
      handler: () => Effect.succeed(answer)
    })
    const plan = Plan.atomic(Plan.all([Plan.call(Book), read(Effect.fail("no"))]))
    yield* Session.run(Effect.flip(Fanout.run(plan)), { id: "s", log: Log.memory() })
    assert.deepStrictEqual(undone, [answer])
  })
)
