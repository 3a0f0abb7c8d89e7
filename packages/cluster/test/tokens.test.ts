import { assert, describe, it } from "vitest"
import { Server } from "../src/index.ts"

describe("the tokens of a server", () => {
  it("may share a name, so that one can replace the other", () => {
    const { faults, tokens } = Server.readTokens("me=0123456789abcdef, me=fedcba9876543210\n")
    assert.deepStrictEqual(faults, [])
    assert.deepStrictEqual(
      tokens.map(([name]) => name),
      ["me", "me"]
    )
  })

  it("may not share a secret, because its user would see the sessions of another name", () => {
    assert.deepStrictEqual(Server.readTokens("ada=0123456789abcdef bob=0123456789abcdef").faults, [
      "tokens ada and bob have the same secret: give each its own"
    ])
  })

  it("are refused without showing their secrets", () => {
    const { faults } = Server.readTokens("short=abcde no.name=0123456789abcdef 0123456789abcdef")
    assert.lengthOf(faults, 3)
    assert.notMatch(faults.join(), /abcde|0123/)
  })
})
