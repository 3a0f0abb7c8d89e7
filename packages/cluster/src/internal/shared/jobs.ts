/** Lists the jobs of a `Program` for the `toolscope` command, which has neither a runner nor the schemas. */
import type { LogError } from "@toolscope/core/Log"
import type { SqlLog } from "@toolscope/durable"
import { encryptionOf, openJobRows } from "@toolscope/durable/internal/shared/jobRows"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Json } from "effect/Schema"
import { Runner } from "../../Runner.ts"
import { makeUntypedDefinition } from "../list/batch.ts"
import { Rows } from "../list/rows.ts"
import { listJobs, type ListOptions, type Page } from "../list/list.ts"
import { defaultTiming } from "../sharding.ts"

export { maxLimit } from "../list/list.ts"

export const listJobsInLog = (
  log: SqlLog.SqlLog,
  program: string,
  options: ListOptions
): Effect.Effect<Page<Json, Json, Json>, LogError> =>
  Effect.flatMap(openJobRows(log, "read"), (jobRows) => {
    // a list uses no other service of the cluster
    const cluster = Context.make(Rows, jobRows)
    const runner = {
      log,
      encryption: encryptionOf(log),
      ...defaultTiming,
      cluster: cluster as Runner["Service"]["cluster"]
    }
    return Effect.provideService(listJobs(makeUntypedDefinition(program), options), Runner, runner)
  })
