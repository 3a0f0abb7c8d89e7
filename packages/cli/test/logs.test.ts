import { assert, describe, it } from "vitest"
import { nameOf } from "../src/internal/sessions/logs.ts"

describe("the name of a log in messages", () => {
  it.each([
    ["postgres://ada:secret@host/db", "postgres://ada:***@host/db"],
    ["postgres://ada:top@secret@host/db", "postgres://ada:***@host/db"],
    ["postgres://ada@example:secret@host/db", "postgres://ada@example:***@host/db"],
    ["postgres://ada@host:5432/db?password=top@secret", "postgres://ada@host:5432/db?password=***"]
  ])("hides the password of %s", (url, name) => {
    assert.strictEqual(nameOf(url), name)
  })
})
