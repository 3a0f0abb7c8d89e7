import { assert, it } from "@effect/vitest"
import { Log } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { readFileSync } from "node:fs"
import { maskInput, maskResult } from "../src/internal/shownInput.ts"

it.effect("the secret fields that 0.14.0 has stored stay masked, and the others show", () =>
  Effect.gen(function* () {
    const { mail, mailbox } = JSON.parse(readFileSync(new URL("golden/0.14.0/secrets.json", import.meta.url), "utf8"))
    const log = Log.memory()
    const show = () => maskInput(log, "Checkout", { order: 7, card: "4242", pin: 1 })
    assert.strictEqual(yield* show(), "<redacted>")
    yield* log.post(mailbox, mail)
    assert.deepStrictEqual(yield* show(), { order: 7, card: "<redacted>", pin: "<redacted>" })
  })
)

it.effect("a result stays masked until a runner of 0.15.0 has stored which of its fields are secret", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const post = (release: string) => {
      const { mail, mailbox } = JSON.parse(
        readFileSync(new URL(`golden/${release}/secrets.json`, import.meta.url), "utf8")
      )
      return log.post(mailbox, mail)
    }
    const show = () => maskResult(log, "Checkout", "success", { receipt: 7, voucher: "4242" })
    yield* post("0.14.0")
    assert.strictEqual(yield* show(), "<redacted>")
    yield* post("0.15.0")
    assert.deepStrictEqual(yield* show(), { receipt: 7, voucher: "<redacted>" })
    assert.strictEqual(yield* maskResult(log, "Checkout", "failure", "sold out"), "sold out")
  })
)
