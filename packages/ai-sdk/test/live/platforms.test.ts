import { spawnSync } from "node:child_process"
import { assert, it } from "vitest"

it("runs a call on a platform without node:async_hooks", () => {
  const program = `
    import { registerHooks } from "node:module"
    registerHooks({
      resolve: (name, context, next) => {
        if (name === "node:async_hooks") throw new Error("there is no " + name)
        return next(name, context)
      }
    })
    const { getBuiltinModule } = process
    process.getBuiltinModule = (name) => (name === "node:async_hooks" ? undefined : getBuiltinModule(name))
    const { toolscope } = await import("@toolscope/ai-sdk")
    const { tools } = await toolscope({ greet: { execute: () => "hello" } })
    console.log(await tools.greet.execute({}, { toolCallId: "1", messages: [] }))`
  const flags = ["--conditions=@toolscope/source", "--input-type=module", "--eval", program]
  const { stderr, stdout } = spawnSync(process.execPath, flags, { cwd: import.meta.dirname, encoding: "utf8" })
  assert.strictEqual(stdout, "hello\n", stderr)
})
