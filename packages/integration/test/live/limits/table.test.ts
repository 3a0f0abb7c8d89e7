/**
 * Exceeds each limit in the manual's table, all in one process with the heap that the manual recommends.
 */
import { execFile } from "node:child_process"
import { readFileSync } from "node:fs"
import { promisify } from "node:util"
import { assert, it } from "vitest"

const page = readFileSync(new URL("../../../../../docs/limits.md", import.meta.url), "utf8")
const rows = page
  .split("## Limits of size, depth and rate")[1]!
  .split("\n## ")[0]!
  .split("\n")
  .filter((line) => line.startsWith("| "))
  .slice(2)
  .map((line) => line.slice(2).split(" | ") as [input: string, limits: string])

const factorByUnit: Readonly<Record<string, number>> = { MiB: 2 ** 20, MB: 1e6, million: 1e6 }

const listNumbers = (text: string): ReadonlyArray<number> =>
  [...text.matchAll(/(\d[\d,]*)(?: (MiB|MB|million))?/g)].map(
    ([, digits = "", unit = ""]) => Number(digits.replaceAll(",", "")) * (factorByUnit[unit] ?? 1)
  )

it("a process with a heap of 256 MB outlives input beyond each limit, and names that limit", async () => {
  const args = ["--conditions=@toolscope/source", "--max-old-space-size=256", `${import.meta.dirname}/exceed.ts`]
  const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 150_000, killSignal: "SIGKILL" })
  const refusalsByInput = JSON.parse(stdout.trim().split("\n").at(-1)!) as Record<string, ReadonlyArray<string>>
  assert.sameMembers(
    Object.keys(refusalsByInput),
    rows.map(([input]) => input)
  )
  // The refusals are in the order of the row's limits. The table rounds those that follow from the heap.
  const mismatches = rows.flatMap(([input, limits]) =>
    listNumbers(limits).flatMap((limit, i) => {
      const refusal = refusalsByInput[input]![i] ?? ""
      const namesLimit = listNumbers(refusal).some((number) => Math.abs(number / limit - 1) < 0.05)
      return namesLimit ? [] : [`${input}: expected ${limit}, got ${refusal.slice(0, 300)}`]
    })
  )
  assert.deepStrictEqual(mismatches, [])
}, 160_000)
