/**
 * Options of isolated tools, and the messages to and from their processes.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract } from "@toolscope/core"
import * as ContractRules from "@toolscope/core/internal/shared/contractRules"
import { Http, Isolated, IsolatedError } from "@toolscope/node"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { nodeOptions } from "../src/internal/isolated/environment.ts"
import { lines } from "../src/internal/isolated/messages.ts"
import { acts, fixture } from "./support.ts"

describe("options", () => {
  const module = fixture("functions.ts")
  const contract = Contract.readOnly

  it("accept a module as the URL of a file, the text of that URL, or an absolute path", () => {
    for (const one of [module, module.href, fileURLToPath(module)]) {
      assert.strictEqual(Isolated.tool("it", { module: one, contract }).name, "it")
    }
  })

  it.effect("include an undo and a probe with typed parameters, as those of an HTTP tool do", () =>
    Effect.gen(function* () {
      const options = { parameters: Schema.Struct({ seat: Schema.String }), contract: acts }
      const tools = [
        Isolated.tool("it", {
          ...options,
          module,
          compensate: ({ params }) => Effect.succeed(params.seat.toUpperCase()),
          probe: ({ params }) => Effect.succeed(params.seat === "1a")
        }),
        Http.tool("it", {
          ...options,
          request: () => ({ method: "POST", url: "http://127.0.0.1" }),
          compensate: ({ params }) => Effect.succeed(params.seat.toUpperCase()),
          probe: ({ params }) => Effect.succeed(params.seat === "1a")
        })
      ]
      for (const { contract } of tools) {
        const { compensate, probe } = contract as any
        const done = { params: { seat: "1a" } }
        assert.deepStrictEqual(yield* Effect.all([compensate(done), probe(done)]) as Effect.Effect<unknown>, [
          "1A",
          true
        ])
      }
    })
  )

  it("are all checked when the tool is made, and all faults are reported at once", () => {
    const bad = () =>
      Isolated.tool("it", {
        module: "./relative.ts",
        export: "",
        in: "thread" as never,
        memory: 1.5,
        env: { TOKEN: 7 as never },
        contract: Contract.make({ effect: "additive", commit: "marked" })
      })
    try {
      bad()
      assert.fail("it was accepted")
    } catch (error) {
      assert.instanceOf(error, IsolatedError.BadOptions)
      assert.strictEqual(error.faults.length, 6)
      assert.include(error.message, "./relative.ts")
      assert.notInclude(error.message, "7")
    }
  })

  it("are refused when the tool is made if the file does not exist", () => {
    assert.throws(
      () => Isolated.tool("it", { module: join(tmpdir(), "no such file.ts"), contract }),
      /there is no file/
    )
    assert.throws(() => Isolated.tool("it", { module: "https://example.com/a.js", contract }), /the URL of a file/)
  })

  it("leave the contract of a reader unchanged, and add to others that nothing happened if the function never started", () => {
    assert.strictEqual(Isolated.tool("it", { module, contract }).contract, contract)
    const acting = Isolated.tool("it", { module, contract: acts }).contract
    assert.isFalse(ContractRules.mayHaveActed(acting, { _tag: "IsolatedNotStarted" }))
    assert.isTrue(ContractRules.mayHaveActed(acting, { _tag: "Other" }))
    const own = Contract.make({ effect: "additive", failure: { Other: "nothing" } })
    assert.isFalse(
      ContractRules.mayHaveActed(Isolated.tool("it", { module, contract: own }).contract, { _tag: "Other" })
    )
  })
})

describe("options of Node", () => {
  it("that decide how modules are found are passed on, but not those of our own program", () => {
    assert.deepStrictEqual(
      nodeOptions(
        [
          "--conditions=a",
          "-C",
          "b",
          "--import",
          "./x.js",
          "--inspect-brk=0",
          "--env-file",
          ".env",
          "-e",
          "code",
          "--test",
          "--no-warnings"
        ],
        64
      ),
      ["--conditions=a", "-C", "b", "--import", "./x.js", "--no-warnings", "--max-old-space-size=64"]
    )
  })
})

describe("lines", () => {
  it("are assembled from pieces of any size, and cut off at the limit", () => {
    const text = `first\nsecond é\n\n${"x".repeat(20)}\nnever`
    for (const size of [1, 2, 3, 7, 100]) {
      const got: Array<string> = []
      let tooLong = 0
      const read = lines(
        15,
        (line) => got.push(line),
        () => tooLong++
      )
      const bytes = Buffer.from(text)
      for (let i = 0; i < bytes.length; i += size) read(bytes.subarray(i, i + size))
      assert.deepStrictEqual(got, ["first", "second é", ""])
      assert.strictEqual(tooLong, 1)
    }
  })
})
