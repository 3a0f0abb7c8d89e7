/**
 * Long integers in plan files and in answers on the command line.
 */
import { assert, describe, it, onTestFinished } from "vitest"
import { fixture, folder, inProcess, reportOf } from "../command.ts"

const id = 4100200300400500601n

const runner = (call: string, params = "{}") => {
  const files = folder()
  onTestFinished(files[Symbol.dispose])
  const plan = files.write("plan.json", `{"toolscope":1,"plan":{"call":"${call}","params":${params}}}`)
  const stored = ["--log", files.path("log.db"), "--session", "s"]
  return (...more: ReadonlyArray<string>) =>
    inProcess(["run", plan, "--json", "--tools", fixture("digits.ts"), ...stored, ...more])
}

describe("a long integer", () => {
  it("in a plan reaches its tool exactly, or is refused with its place", async () => {
    assert.strictEqual(reportOf(await runner("big", `{"id":${id}}`)()).value, `bigint ${id}`)
    const { code, stdout } = await runner("number", `{"id":${id}}`)()
    assert.strictEqual(code, 2)
    assert.match(stdout, new RegExp(`/plan/params/id.*cannot hold ${id}`))
  })

  it("in an answer reaches its tool exactly, or is refused with its place", async () => {
    const answered = async (tool: string) => {
      const run = runner(tool)
      const [question] = reportOf(await run()).questions
      return run("--answer", `${question!.id}={"id":${id}}`)
    }
    assert.strictEqual(reportOf(await answered("ask_big")).value, `bigint ${id}`)
    const { code, stdout } = await answered("ask_number")
    assert.strictEqual(code, 2)
    assert.match(stdout, /id: .*cannot hold/)
  })
})
