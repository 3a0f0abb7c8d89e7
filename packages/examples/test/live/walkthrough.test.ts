/**
 * Follows the walkthrough as a reader would: saves its files in an empty folder, and runs each of its commands in a process of its own.
 */
import { assert, it } from "@effect/vitest"
import { execFileSync } from "node:child_process"
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { root } from "../programs.ts"

const page = readFileSync(join(root, "docs/start/walkthrough.md"), "utf8")
// inside this package, so that the files can import the others
const folder = join(root, "packages/examples/.cache/walkthrough")

const node = (...args: ReadonlyArray<string>): string =>
  execFileSync(process.execPath, ["--conditions=@toolscope/source", ...args], {
    cwd: folder,
    encoding: "utf8",
    env: { ...process.env, NO_COLOR: "1", FORCE_COLOR: "0" }
  })
const wordsOf = (line: string) => [...line.matchAll(/"([^"]*)"|\S+/g)].map(([word, quoted]) => quoted ?? word)

it("the walkthrough's agent refunds once, after an approval in another process", { timeout: 300_000 }, () => {
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  for (const [, name, code] of page.matchAll(/^```ts file=(\S+)\n([\s\S]*?)^```/gm)) {
    writeFileSync(join(folder, name!), code!)
  }
  const compilerOptions = {
    noEmit: true,
    composite: false,
    incremental: false,
    declarationMap: false,
    rootDir: root,
    tsBuildInfoFile: null
  }
  const config = { extends: join(root, "tsconfig.json"), compilerOptions, include: ["*.ts"] }
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify(config))
  node(join(root, "node_modules/ts7/bin/tsc"), "-p", ".")

  const commands = [...page.matchAll(/^\$ node (.*)\n((?:[^$`].*\n)*)/gm)]
  assert.lengthOf(commands, 5)
  for (const [, line, output] of commands) assert.strictEqual(node(...wordsOf(line!)), output, line)
  assert.deepStrictEqual(Object.values(JSON.parse(readFileSync(join(folder, "refunds.json"), "utf8"))), [80])

  const [list] = [...page.matchAll(/^npx toolscope (.*)$/gm)].map(([, line]) =>
    node(join(root, "packages/cli/src/bin.ts"), ...wordsOf(line!))
  )
  assert.match(list!, /ticket-2 +succeeded[\s\S]*ticket-1 +succeeded/)
  assert.isTrue(existsSync(join(folder, "ticket-1.html")))
})
