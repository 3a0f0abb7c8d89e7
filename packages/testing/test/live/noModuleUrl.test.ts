import { assert, it } from "@effect/vitest"
import { execFileSync } from "node:child_process"

it("the package loads where a module has no URL, as in a Worker or a CommonJS bundle", () => {
  const program = `
    import { registerHooks } from "node:module"
    registerHooks({
      load: (url, context, next) => {
        const loaded = next(url, context)
        return url.includes("/testing/src/") ? { ...loaded, source: "delete import.meta.url;" + loaded.source } : loaded
      }
    })
    console.log(typeof (await import("@toolscope/testing")).Sweep.everyStep)`
  const args = ["--conditions=@toolscope/source", "--input-type=module", "--eval", program]
  assert.strictEqual(execFileSync(process.execPath, args, { cwd: import.meta.dirname, encoding: "utf8" }), "function\n")
})
