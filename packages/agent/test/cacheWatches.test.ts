import { assert, it } from "@effect/vitest"
import { CacheWatches } from "../src/internal/service/reply/cacheWatches.ts"

it("a chat counts its resent tokens anew once Claude's cache would have expired", () => {
  const watches = new CacheWatches()
  const first = watches.watchFor("7", 0)
  assert.strictEqual(watches.watchFor("7", 300_000), first)
  assert.notStrictEqual(watches.watchFor("7", 600_001), first)
})

it("a service remembers only its latest 1,000 chats", () => {
  const watches = new CacheWatches()
  const all = Array.from({ length: 1_001 }, (_, chat) => watches.watchFor(String(chat), 0))
  assert.strictEqual(watches.watchFor("1", 0), all[1])
  assert.notStrictEqual(watches.watchFor("0", 0), all[0])
})
