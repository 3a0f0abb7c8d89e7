/**
 * No process outlives its owner, and no stranger's process is ended. A PID namespace, where one is allowed, keeps a fault away from this machine.
 */
import { assert, describe, it } from "@effect/vitest"
import { execFile, spawnSync } from "node:child_process"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"

const apart = ["unshare", "--map-root-user", "--pid", "--fork", "--kill-child", "--mount-proc"]
const canUnshare = spawnSync(apart[0]!, [...apart.slice(1), "true"]).status === 0
const canChooseNumbers =
  spawnSync(apart[0]!, [...apart.slice(1), "bash", "-c", "echo 9 >/proc/sys/kernel/ns_last_pid"]).status === 0

const play = async (fixture: string, ...given: Array<string>): Promise<unknown> => {
  const script = fileURLToPath(new URL(`../fixtures/${fixture}.ts`, import.meta.url))
  const node = [process.execPath, "--conditions=@toolscope/source", script, ...given]
  // as the first process, bash reaps the orphans
  const [program, ...words] = canUnshare ? [...apart, "bash", "-c", '"$@"; exit', "init", ...node] : node
  return JSON.parse((await promisify(execFile)(program!, words)).stdout)
}

describe.runIf(process.platform === "linux").concurrent("a command among strangers", () => {
  it.each(["exit", "stop", "close", "kill"])(
    "loses all its processes, and only those: %s",
    async (ending) => {
      assert.deepStrictEqual(await play("bystanders", ending), ["older", "supervised", "younger"])
    },
    60_000
  )

  it.runIf(canChooseNumbers)(
    "spares one that has the number of its leftover",
    async () => {
      assert.deepStrictEqual(await play("reusedNumber"), { isReused: true, left: ["stranger"] })
    },
    60_000
  )
})
