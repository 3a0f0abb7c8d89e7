/**
 * A tools module that cannot be parsed is refused with the place or the cause.
 */
import { assert, it } from "@effect/vitest"
import { existsSync, writeFileSync } from "node:fs"
import { folder, toolscope } from "../command.ts"

const lacksComma = 'export default [\n  { key: "s3cret"\n    name: 1 }\n]\n'

const refusalOf = async (path: string): Promise<string> => {
  const { code, stderr } = await toolscope(["tools", "--tools", path])
  assert.strictEqual(code, 2, stderr)
  return stderr
}

it.each(["tools.mjs", "tools.ts"])("names the line of a syntax error in %s, but does not quote it", async (name) => {
  using files = folder()
  const refusal = await refusalOf(files.write(name, lacksComma))
  assert.include(refusal, `${name}:3`)
  assert.notInclude(refusal, "s3cret")
})

it("names the imported file that has the error", async () => {
  using files = folder()
  files.write("inner.mjs", lacksComma)
  assert.include(await refusalOf(files.write("tools.mjs", 'export { default } from "./inner.mjs"')), "inner.mjs:3")
})

it("names a wrong encoding", async () => {
  using files = folder()
  writeFileSync(files.path("tools.mjs"), Buffer.from("\ufeffexport default []", "utf16le"))
  assert.match(await refusalOf(files.path("tools.mjs")), /is not UTF-8: save it as UTF-8/)
})

it("does not run a module again that throws a SyntaxError while it runs", async () => {
  using files = folder()
  const [first, second] = [files.path("first"), files.path("second")].map((path) => JSON.stringify(path))
  const source = `import fs from "node:fs"\nfs.writeFileSync(fs.existsSync(${first}) ? ${second} : ${first}, "")\nJSON.parse("{")`
  assert.include(await refusalOf(files.write("tools.mjs", source)), "JSON")
  assert.deepStrictEqual([existsSync(files.path("first")), existsSync(files.path("second"))], [true, false])
})
