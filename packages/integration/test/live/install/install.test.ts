/**
 * A new user installs the tarballs. `proof/install/install.test.ts` follows every way to install through a project's life.
 */
import { assert, beforeAll, describe, it } from "@effect/vitest"
import { globSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import ts from "typescript"
import { listBrokenLinks, testFullInstall } from "../../install/installed.ts"
import { root } from "../../install/packages.ts"
import { run } from "../../install/project.ts"
import { newFolder, newProject, packInto, shell } from "../../install/ways.ts"

describe("after an install from the tarballs", () => {
  const cwd = newProject()
  beforeAll(async () => shell((await packInto(cwd)).npm, cwd), 900_000)
  testFullInstall(cwd)
  it("the links of each package stay inside it", () => assert.deepStrictEqual(listBrokenLinks(cwd), []))

  it("the manual is installed once, and the other packages say where", () => {
    const manual = "node_modules/@toolscope/core/docs/README.md"
    assert.deepStrictEqual(globSync("node_modules/{toolscope,@toolscope/*}/docs/README.md", { cwd }), [manual])
    assert.include(readFileSync(join(cwd, "node_modules/@toolscope/agent/README.md"), "utf8"), manual)
  })

  it("an editor shows the docstring at a call of an overloaded function", () => {
    const file = join(cwd, "overloads.mts")
    writeFileSync(file, 'import { Session, Tool } from "@toolscope/core"\nTool.make\nSession.run')
    const program = ts.createProgram([file], { module: ts.ModuleKind.NodeNext, types: [], noLib: true })
    const checker = program.getTypeChecker()
    const functions = program.getSourceFile(file)!.statements.filter(ts.isExpressionStatement)
    const overloads = functions.flatMap(({ expression }) => checker.getTypeAtLocation(expression).getCallSignatures())
    assert.isAtLeast(overloads.length, 4)
    for (const overload of overloads) assert.isNotEmpty(overload.getDocumentationComment(checker))
  })
})

it("packing refuses an unknown package, and lists the known ones", async () => {
  const { all, isOk } = await run("node", ["scripts/pack.mjs", newFolder(), "--only", "core,chats"], root)
  assert.isFalse(isOk)
  assert.match(all, /there is no package "chats"\. Choose from: .*ai-sdk/)
})
