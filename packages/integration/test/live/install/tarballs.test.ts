/**
 * `npm run tarballs -- --install` refuses before it builds. `examples/test/proof/starter.test.ts` runs it whole.
 */
import { assert, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import { readdirSync } from "node:fs"
import { root } from "../../install/packages.ts"
import { write } from "../../install/project.ts"
import { newFolder } from "../../install/ways.ts"

it.each([
  ["an old Node", ["vendor"], "20.20.2", "Install a newer one"],
  ["no folder", [], "24.1.0", "name a folder in it"],
  ["a folder outside the project", ["../vendor"], "24.1.0", "name a folder in it"],
  ["Effect 3", ["vendor", "--only", "effect3"], "24.1.0", "on Effect 3, leave out --install"],
  ["a project of pnpm", ["vendor"], "24.1.0", "your project has pnpm-lock.yaml"]
])("says what to do about %s, and changes nothing", (_, args, node, advice) => {
  const project = newFolder()
  write(project, [["pnpm-lock.yaml", ""]])
  const env = { ...process.env, INIT_CWD: project, npm_config_user_agent: `npm/11.0.0 node/v${node} linux x64` }
  const { status, stderr } = spawnSync(process.execPath, ["scripts/tarballs.mjs", ...args, "--install"], {
    cwd: root,
    env,
    encoding: "utf8"
  })
  assert.include(stderr, advice)
  assert.deepStrictEqual([status !== 0, readdirSync(project)], [true, ["pnpm-lock.yaml"]])
})
