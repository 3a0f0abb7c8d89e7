import { assert, describe, it } from "vitest"
import { Runner } from "../src/index.ts"

describe("a RunnerError", () => {
  it("quotes the innermost error", () => {
    const cause = new Error("the server failed", { cause: new Error("the port is taken") })
    assert.strictEqual(new Runner.RunnerError({ cause }).message, "the runner cannot start: the port is taken")
  })

  it("shows the fields of a cause that is not an Error", () => {
    assert.include(new Runner.RunnerError({ cause: { code: "EADDRINUSE" } }).message, '"code": "EADDRINUSE"')
  })
})
