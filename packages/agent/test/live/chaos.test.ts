/**
 * Every loose end has an owner, also under kills. `npm run proof chaos:chats` runs more of the same, and on PostgreSQL too.
 */
import { mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { expect, it } from "vitest"
import { chaos } from "../chaos/run.ts"

it("makes no change twice without a yes, and closes truly whatever a probe or an undo can settle", async () => {
  const log = join(mkdtempSync(join(tmpdir(), "toolscope-chaos-")), "chats.db")
  const { changes, violations } = await chaos({ log, chats: 6, kills: 2, seed: 1 })
  expect(violations).toEqual([])
  expect(changes).toBeGreaterThan(12)
})
