/**
 * An install command without a range would fetch a minor version of Effect that our packages refuse.
 */
import { assert, it } from "@effect/vitest"
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { root } from "./programs.ts"

const read = (file: string): string => readFileSync(join(root, file), "utf8")

it("every install command in the manual names the supported range of Effect's packages", () => {
  const range = JSON.parse(read("package.json")).peerDependencies.effect
  const files = globSync(["README.md", "packages/*/README.md", "docs/**/{*.md,Dockerfile}"], { cwd: root })
  const named = files.flatMap((file) =>
    [...read(file).matchAll(/\b(?:npm install|pnpm add) ([^`#\n]*)/g)]
      .flatMap(([, words]) => words!.split(" "))
      .filter((word) => /^(effect(@|$)|@effect\/)/.test(word) && word !== "effect@3")
      .map((word) => `${file}: ${word}`)
  )
  assert.isAbove(named.length, 4)
  assert.isEmpty(named.filter((line) => !line.endsWith(`@${range}`)).join("\n"))
})
