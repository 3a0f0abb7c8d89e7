/**
 * The type of `progress` accepts the fakes and the wrappers that applications write. The compiler checks most of this file.
 */
import type { Attempt } from "@toolscope/core"
import { contract, type ExecuteContext, run, tool } from "@toolscope/promise"
import { assert, it } from "vitest"

type ReportProgress = ExecuteContext["progress"]
type Progress = Attempt.Progress

it("a fake may expect only counts, or output as well", () => {
  const counts: Array<number> = []
  const reports: Array<Progress> = []
  const texts: Array<string> = []
  const fakes: Array<ReportProgress> = [
    ({ done }: Progress) => void counts.push(done),
    (progress) => progress.output?.split("\n").forEach((line) => texts.push(line)),
    (progress: Progress) => void reports.push(progress),
    (progress) => ("done" in progress ? reports.push(progress) : texts.push(progress.output)),
    (progress: Progress | { readonly output: string }) => void texts.push(progress.output ?? "none")
  ]
  for (const fake of fakes) fake({ done: 1 })
  assert.deepStrictEqual([counts, reports.length, texts], [[1], 2, ["none"]])
})

it("a status whose output is no text passes at run time, but no report without a count or a text", async () => {
  const status: { done: number; output: { url: string } | null } = { done: 1, output: { url: "/video" } }
  const report = (progress: ReportProgress) => {
    // @ts-expect-error -- `output` must be text
    progress(status)
    // @ts-expect-error -- neither `done` nor `output`
    assert.throws(() => progress({ total: 2 }), /done must be/)
    return "rendered"
  }
  const render = tool({ name: "render", contract: contract.readOnly, execute: (_, { progress }) => report(progress) })
  const { value } = await run({ call: "render" }, { tools: [render] })
  assert.strictEqual(value, "rendered")
})
