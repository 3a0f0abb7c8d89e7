/**
 * Checkouts end whole on PostgreSQL. These stories need the real clock, so many share one log at a time.
 */
import { assert, it } from "@effect/vitest"
import { PostgresLog } from "@toolscope/durable"
import { Effect } from "effect"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { play } from "../checkouts/play.ts"
import { run } from "../checkouts/shop.ts"
import { races, singles } from "../checkouts/stories.ts"

it("every single event, and every race with an operator, leaves the order whole", async () => {
  await using postgres = await startPostgres()
  const url = postgres.newDatabase()
  const stories = [...singles("checkout,worker"), ...singles("checkout,key,probe,worker"), ...races("checkout,worker")]
  const played = Effect.flatMap(Effect.all([PostgresLog.make(url), PostgresLog.make(url)]), (logs) =>
    Effect.forEach(stories, (story, i) => Effect.promise(() => play(story, logs, `${i}/`)), { concurrency: 16 })
  )
  const faults = (await run(Effect.scoped(played))).flatMap((result) => result.faults)
  assert(faults.length === 0, faults.join("\n"))
})
