import { assert, describe, it } from "@effect/vitest"
import { spawn } from "node:child_process"
import { randomUUID } from "node:crypto"
import { once } from "node:events"
import { find, startOf } from "../../src/internal/shared/families.ts"
import { inGroup, kill, killNow, whenGone } from "../../src/processes.ts"

/** Starts a process whose child leaves its session, and whose parent link ends if `exits`. Both end after a minute. */
const family = async (mark: string, exits = false) => {
  const code = `
    const child = require("node:child_process").spawn(process.execPath, ["-e", "setTimeout(() => {}, 60000)"], { detached: true, stdio: "ignore" })
    console.log(child.pid)
    if (${exits}) child.unref()`
  const parent = spawn(process.execPath, ["-e", code], { detached: true, env: { JOB: mark } })
  const exited = once(parent, "exit")
  const daemon = Number(String((await once(parent.stdout, "data"))[0]))
  if (exits) await exited
  return { pid: parent.pid!, daemon }
}

describe.runIf(process.platform !== "win32")("killing a target", () => {
  it("ends its descendants, and no process with another mark", async () => {
    const owner = randomUUID()
    const [a, b] = await Promise.all([family(`${owner}/a`), family(`${owner}/ab`)])
    const killed = await kill({ pid: a.pid, mark: `JOB=${owner}/a` })
    assert.sameMembers(
      killed.map(({ pid }) => pid),
      [a.pid, a.daemon]
    )
    await whenGone(killed)
    assert.deepStrictEqual([inGroup(a.daemon).length, inGroup(b.daemon).length], [0, 1])
    const [ofOwner] = killNow([{ pid: undefined, mark: `JOB=${owner}` }])
    assert.sameMembers(
      ofOwner!.map(({ pid }) => pid),
      [b.pid, b.daemon]
    )
  })

  it("finds no marked orphan that has started just before the leader", async () => {
    const mark = randomUUID()
    const older = await family(mark, true)
    const { daemon, pid } = await family(mark)
    const [found] = find([{ pid, started: startOf(pid), mark: `JOB=${mark}` }])
    const killed = await kill({ pid, mark: `JOB=${mark}`, mayBeOlder: true })
    assert.sameMembers(
      found!.map(({ pid }) => pid),
      [pid, daemon]
    )
    assert.sameMembers(
      killed.map(({ pid }) => pid),
      [pid, daemon, older.daemon]
    )
  })

  it("takes no argument for a mark", async () => {
    const mark = `JOB=${randomUUID()}`
    const reader = spawn(process.execPath, ["-e", "setTimeout(() => {}, 60000)", mark])
    await once(reader, "spawn")
    const [found] = find([{ pid: undefined, mark }])
    reader.kill()
    assert.isEmpty(found)
  })

  it("finds a daemon by its mark after its parent has exited", async () => {
    const mark = randomUUID()
    const { daemon, pid } = await family(mark, true)
    const killed = await kill({ pid, hasExited: () => true, mark: `JOB=${mark}` })
    assert.deepStrictEqual(
      killed.map(({ pid }) => pid),
      [daemon]
    )
  })
})
