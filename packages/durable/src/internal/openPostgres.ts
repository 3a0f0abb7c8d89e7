/**
 * Opens the log on a server that we have reached.
 */
import type { LogError } from "@toolscope/core/Log"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import { SqlClient } from "effect/sql/SqlClient"
import * as SqlLog from "../SqlLog.ts"
import type { Server } from "./connect.ts"
import { toLogError } from "./failure.ts"
import { NamedSchema, pinTriggerSearchPath } from "./inSchema.ts"
import { failAfterTimeout } from "./timeLimit.ts"

export const openPostgres = (
  { config, driver, mustQualify, schema }: Server,
  options: SqlLog.Options
): Effect.Effect<SqlLog.PagedLog, LogError, Scope.Scope> =>
  Effect.gen(function* () {
    const sql = Context.get(yield* Layer.build(driver.layer(config)), SqlClient)
    const log = yield* SqlLog.make(options).pipe(
      Effect.provideService(SqlClient, sql),
      Effect.provideService(NamedSchema, mustQualify ? schema : undefined)
    )
    if (mustQualify && !("readOnly" in options && options.readOnly === true))
      yield* failAfterTimeout(60_000, pinTriggerSearchPath(sql, schema))
    return log
  }).pipe(Effect.mapError(toLogError))
