/**
 * No process outlives its owner, and no stranger's process is ended. A PID namespace, where one is allowed, keeps a fault away from this machine.
 */
import { assert, describe, it } from "@effect/vitest"
import { execFile, spawnSync } from "node:child_process"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"
import { hasProc } from "../processTable.ts"

const apart = ["unshare", "--map-root-user", "--pid", "--fork", "--kill-child", "--mount-proc"]
// a new namespace would bring a hidden `/proc` back
const canUnshare = hasProc && spawnSync(apart[0]!, [...apart.slice(1), "true"]).status === 0
const canChooseNumbers =
  canUnshare &&
  spawnSync(apart[0]!, [...apart.slice(1), "bash", "-c", "echo 9 >/proc/sys/kernel/ns_last_pid"]).status === 0

const pathOf = (file: string): string => fileURLToPath(new URL(file, import.meta.url))

// as the first process, bash reaps the orphans
const inNamespace = canUnshare ? [...apart, "bash", "-c", '"$@"; exit', "init"] : []
const withoutProc = hasProc ? [pathOf("../../../../scripts/withoutProc/run")] : []

const play = async (launcher: Array<string>, fixture: string, ...given: Array<string>): Promise<unknown> => {
  const node = [process.execPath, "--conditions=@toolscope/source", pathOf(`../fixtures/${fixture}.ts`), ...given]
  const [program, ...words] = [...launcher, ...node]
  return JSON.parse((await promisify(execFile)(program!, words)).stdout)
}

describe.runIf(process.platform !== "win32")("a command among strangers", { concurrent: hasProc }, () => {
  it.each(["exit", "stop", "close", "kill", "restart"])(
    "loses all its processes, and only those: %s",
    async (ending) => {
      assert.deepStrictEqual(await play(inNamespace, "bystanders", ending), [
        "older",
        "revived",
        "supervised",
        "younger"
      ])
    },
    60_000
  )

  it.runIf(canChooseNumbers)(
    "spares one that has the number of its leftover",
    async () => {
      for (const launcher of [inNamespace, withoutProc])
        assert.deepStrictEqual(await play(launcher, "reusedNumber"), { isReused: true, left: ["stranger"] })
    },
    60_000
  )

  it("does not run ps again and again while a command ignores SIGTERM, because each run blocks", async () => {
    assert.isBelow((await play(withoutProc, "countPs")) as number, 30)
  })

  it("promises no server without a process table, and says that it has ended one", async () => {
    const told = { isPromised: false, endedOthers: [false, true], left: [] }
    assert.deepStrictEqual(await play(withoutProc, "withoutTable"), told)
  })
})
