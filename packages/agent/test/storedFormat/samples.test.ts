/**
 * The source still writes the names of `golden/0.11.0/samples.json`. Most have no live type, so the compiler cannot notice their rename.
 */
import { readHolder } from "@toolscope/core/internal/shared/platform"
import { assert, it } from "@effect/vitest"
import { pathOf, readFrozenTypes, readJson, run } from "./fixtures.ts"
import { samplers } from "./samples.ts"

const released = readJson(pathOf("0.11.0/samples"))

it.each(Object.entries(samplers))("the source writes the names of %s that 0.11 wrote", async (type, sampler) => {
  const inRelease = readFrozenTypes()
  inRelease.find(type, released[type])
  const inSource = readFrozenTypes()
  inSource.find(type, await run(sampler))
  const missingInRelease = inRelease.listMissing([type])
  const lost = inSource.listMissing([type]).filter((name) => !missingInRelease.includes(name))
  assert.deepStrictEqual(
    { lost, undeclared: [...inSource.undeclared] },
    { lost: [], undeclared: [] },
    "undo the rename, or declare the new name in stored/format.ts"
  )
})

it("reads every field of a lease holder that 0.11 wrote", () => {
  const [holder] = released.LeaseHolder
  assert.deepStrictEqual(readHolder(JSON.stringify(holder)), holder)
})
