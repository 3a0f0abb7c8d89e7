/**
 * The memory of a chat whose results exceed the caches of a small heap, measured in a process of its own.
 */
import { assert, it } from "@effect/vitest"
import { execFile } from "node:child_process"
import { join } from "node:path"
import { promisify } from "node:util"

it("an idle chat leaves a small heap, and an open reply holds its earlier results once", async () => {
  const flags = ["--expose-gc", "--max-old-space-size=160", "--conditions=@toolscope/source"]
  const { stdout } = await promisify(execFile)(process.execPath, [...flags, join(import.meta.dirname, "smallHeap.ts")])
  const { idle, open } = JSON.parse(stdout) as { readonly idle: number; readonly open: number }
  assert.isBelow(idle, 0.8)
  assert.isAbove(open, 0.6)
  assert.isBelow(open, 1.8)
}, 120_000)
