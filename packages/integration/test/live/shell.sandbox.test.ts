/**
 * The manual's recipe with bubblewrap confines commands. Root installs Debian's package if it is missing.
 */
import { assert, beforeAll, describe, it, onTestFinished } from "@effect/vitest"
import { execFile, spawnSync } from "node:child_process"
import { once } from "node:events"
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { type AddressInfo, createServer } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { promisify } from "node:util"
import { Table } from "../../../node/test/processTable.ts"
import { pages, write } from "../manual/programs.ts"

const succeeds = (command: string): boolean => spawnSync("sh", ["-c", command], { stdio: "ignore" }).status === 0

const allowsNamespaces = succeeds("unshare --map-root-user --net --pid --fork --mount-proc true")
const canInstall = process.getuid?.() === 0 && succeeds("command -v apt-get")
const isInstalled = (): boolean => succeeds("command -v bwrap")

const runCommands = `
import { call, run } from "@toolscope/promise"
const exitCodes = []
for (const command of process.argv.slice(2)) {
  const { calls, value } = await run(call(shell, { command }))
  exitCodes.push((value ?? calls[0].error.details).exitCode)
}
console.log(JSON.stringify(exitCodes))`

describe.runIf(allowsNamespaces && (canInstall || isInstalled()))("the recipe with bubblewrap", () => {
  beforeAll(() => {
    const apt = "apt-get -q -o DPkg::Lock::Timeout=300"
    assert.isTrue(
      isInstalled() || succeeds(`${apt} update && ${apt} install -y bubblewrap`),
      "cannot install bubblewrap"
    )
  }, 600_000)

  it("lets a command work in its folder, and keeps it from other files, the network and servers of its own", async () => {
    const folder = mkdtempSync(join(tmpdir(), "toolscope-sandbox-"))
    const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1")
    onTestFinished(() => (server.close(), rmSync(folder, { recursive: true })))
    await once(server, "listening")
    const cwd = join(folder, "the project")
    mkdirSync(cwd)
    writeFileSync(join(folder, "private"), "")
    const table = new Table()
    const connect = `: > /dev/tcp/127.0.0.1/${(server.address() as AddressInfo).port}`
    const expected = {
      "echo 'it works' > made": 0,
      "cat ../private": 1,
      "echo '' > ../outside; true": 0,
      "test -w /usr": 1,
      [connect]: 1,
      [`${table.sleep("server")} & exit 3`]: 3
    }
    await promisify(execFile)("bash", ["-c", connect])

    const recipe = pages.find(({ code, name }) => name.startsWith("docs/shell.md") && code.includes("bwrap"))!
    const [program] = write("sandbox", [{ ...recipe, code: recipe.code + runCommands }])
    const args = ["--conditions=@toolscope/source", program!.file, ...Object.keys(expected)]
    const { stdout } = await promisify(execFile)(process.execPath, args, { cwd })
    assert.deepStrictEqual(JSON.parse(stdout), Object.values(expected))
    assert.deepStrictEqual([existsSync(join(cwd, "made")), existsSync(join(folder, "outside"))], [true, false])
    assert.isEmpty(table.list())
  })
})
