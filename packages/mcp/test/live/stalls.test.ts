/**
 * A process that stands still, in a paused container or on a busy machine, must not blame a server's schema for it.
 */
import { assert, it } from "@effect/vitest"
import { fromJsonSchema } from "../../src/internal/catalog/jsonSchema.ts"
import { within } from "../../src/internal/syncTimeout.ts"

const standStill = (millis: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, millis)

it("a schema stays usable if the process stands still while it compiles", () => {
  let reads = 0
  const name = {
    get type() {
      if (reads++ === 0) standStill(2_500)
      return "string"
    }
  }
  const { validate } = fromJsonSchema({ $id: "https://tool.invalid/person", properties: { name } }, "missing")[
    "~standard"
  ]
  assert.deepStrictEqual(validate({ name: "a" }), { value: { name: "a" } })
  assert.deepStrictEqual(validate({ name: 1 }), { issues: [{ message: "must be string", path: ["name"] }] })
})

it("work that never gets the processor still ends", () => {
  assert.isUndefined(within(20, () => standStill(5_000)))
})
