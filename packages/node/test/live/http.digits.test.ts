/**
 * Long integers in the requests and answers of HTTP tools.
 */
import { assert, it } from "@effect/vitest"
import { Fanout, type Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as z from "zod"
import { answers, call, get, post } from "../servers.ts"

const id = 4100200300400500601n

const received = (body: string, success?: Tool.AnySchema) =>
  Effect.flatMap(answers(200, body), ({ url }) => Fanout.run(call(get(url, success && { success: success as never }))))

it.live("an answer keeps the digits of a long integer wherever its schema can hold them", () =>
  Effect.gen(function* () {
    const body = `{"text":${id},"big":[${id}],"number":${Number(id)},"round":1000000000000000000}`
    const expected = { text: `${id}`, big: [id], number: Number(id), round: 1e18 }
    const { Array, BigInt, Number: Any, String, Struct } = Schema
    const ofEffect = Struct({ text: String, big: Array(BigInt), number: Any, round: Any })
    const ofZod = z.object({ text: z.string(), big: z.array(z.bigint()), number: z.number(), round: z.number() })
    assert.deepStrictEqual(yield* received(body, ofEffect), expected)
    assert.deepStrictEqual(yield* received(body, ofZod), expected)
    assert.deepStrictEqual(yield* received(body), { ...expected, big: [`${id}`], number: `${Number(id)}` })
  })
)

it.live("an answer is malformed if its schema wants a number that cannot hold the integer", () =>
  Effect.gen(function* () {
    const schemas = [Schema.Struct({ id: Schema.Number }), z.object({ id: z.number() })]
    for (const success of schemas) {
      const error = yield* Effect.flip(received(`{"id":${id}}`, success))
      assert.match(String(error), /malformed result: \/id: .*number/)
    }
  })
)

it.live("a union that wants a number gets only one with the same digits", () =>
  Effect.gen(function* () {
    const success = z.union([z.object({ id: z.number() }), z.object({ error: z.string() })])
    assert.deepStrictEqual(yield* received(`{"id":${Number(id)},"ignored":${id}}`, success), { id: Number(id) })
    assert.match(String(yield* Effect.flip(received(`{"id":${id}}`, success))), /malformed result/)
  })
)

it.live("a request writes a bigint as a JSON number", () =>
  Effect.gen(function* () {
    const { got, url } = yield* answers(200, "1")
    yield* Fanout.run(call(post(url, { request: () => ({ method: "POST", url, body: { id } }) })))
    assert.strictEqual(got[0]?.body, `{"id":${id}}`)
  })
)
