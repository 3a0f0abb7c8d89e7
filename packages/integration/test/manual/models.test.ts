/**
 * A new user copies the name of a model from a page, a docstring or an error, so a retired name fails their first request.
 */
import { assert, it } from "@effect/vitest"
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { hostedModelId, hostedModels } from "./models.ts"
import { root } from "./programs.ts"

const files = globSync(
  ["README.md", "docs/**/*.{md,ts,yaml}", "packages/*/{*.md,rules/*.md}", "packages/*/src/**/*.{md,ts,tsx,json}"],
  { cwd: root, exclude: ["**/node_modules"] }
)
const mentions = files.flatMap((file) => {
  const text = readFileSync(join(root, file), "utf8")
  return [...text.matchAll(hostedModelId)].map(({ 0: id, index }) => ({
    id,
    place: `${file}:${text.slice(0, index).split("\n").length}`
  }))
})
const listed = Object.values(hostedModels).flat()

it("users read only the names of models that we have looked up", () => {
  const unlisted = mentions.filter(({ id }) => !listed.includes(id))
  assert.isEmpty(unlisted.map(({ id, place }) => `${place}: ${id} is not in models.ts`).join("\n"))
})

it("the list has no model that we no longer name", () => {
  assert.isEmpty(listed.filter((name) => !mentions.some(({ id }) => id === name)).join())
})
