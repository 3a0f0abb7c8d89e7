/**
 * A program may put results and errors into its next plan. If they changed on replay, it would diverge.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { inspect } from "node:util"
import * as z from "zod"
import { read } from "./replays.ts"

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

  const transformed = {
    "makes a date": [z.object({ at: z.coerce.date() }), { at: "2020-01-01" }],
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
  const { _tag, cause, code, message, name } = error as Error & { readonly _tag?: string; readonly code?: string }
  return { _tag, code, message, name, cause: partsOf(cause) }
}

const errors = {
  "a tagged error without a message": new NotFound({ id: 1 }),
  "an error with a cause": new TypeError("fetch failed", {
    cause: Object.assign(new Error("refused"), { code: "ECONNREFUSED" })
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
