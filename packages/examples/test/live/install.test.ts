/**
 * A new user installs the tarballs. `proof/install.test.ts` follows every way to install through a project's life.
 */
import { assert, beforeAll, describe, it } from "@effect/vitest"
import { listBrokenLinks, testFullInstall } from "../published/installed.ts"
import { root } from "../published/packages.ts"
import { run } from "../published/project.ts"
import { newFolder, newProject, packInto, shell } from "../published/ways.ts"

describe("after an install from the tarballs", () => {
  const cwd = newProject()
  beforeAll(async () => shell((await packInto(cwd)).npm, cwd), 900_000)
  testFullInstall(cwd)
  it("the links of each package stay inside it", () => assert.deepStrictEqual(listBrokenLinks(cwd), []))
})

it("packing refuses an unknown package, and lists the known ones", async () => {
  const { all, isOk } = await run("node", ["scripts/pack.mjs", newFolder(), "--only", "core,chats"], root)
  assert.isFalse(isOk)
  assert.match(all, /there is no package "chats"\. Choose from: .*ai-sdk/)
})
