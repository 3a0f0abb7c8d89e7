/**
 * `stopJob`, `retryJob` and `dueJobs`, which reach the jobs in a log without their code.
 */
import * as Session from "@toolscope/core/Session"
import * as Effect from "effect/Effect"
import { LogError } from "./logError.ts"
import { checkLog, checkStoredSession, coreLog, toLogError } from "./logOf.ts"
import type { Log } from "./logTypes.ts"

/**
 * Stops a job for good, from any process. Its questions close at once. Its next run only undoes what must not remain, and
 * rejects with a `LogError` whose reason is `Stopped`. Until then, the inbox lists those writes, and {@link dueJobs} lists the job.
 *
 * Resolves with `false` if it has stopped nothing: the job has ended, is unknown, or is a chat. If another process may be
 * running the job, this waits up to three seconds to find out. Rejects with a `LogError` if the log cannot be used.
 *
 * @example
 * ```ts
 * import { call, contract, openLog, run, stopJob, tool } from "@toolscope/promise"
 *
 * const pay = tool({ name: "pay", contract: contract.request(), approval: "always", execute: async () => "paid" })
 * await using log = await openLog()
 * const options = { session: { id: "order-7", log } }
 * console.log((await run(call(pay), options)).status) // => suspended
 * console.log(await stopJob(log, "order-7")) // => true
 * console.log(await run(call(pay), options).catch((error) => error.reason._tag)) // => Stopped
 * ```
 *
 * @category Run a job
 * @since 0.13.0
 */
export const stopJob = async (log: Log, id: string): Promise<boolean> => {
  checkStoredSession("stopJob()", { id, log })
  return Effect.runPromise(Effect.mapError(Session.stop(coreLog(log), id), toLogError))
}

/**
 * Lets a failed job continue at its failed call, when it next runs. Finished calls and steps keep their results. Use it once you have
 * mended the cause of a failure that the job keeps, such as a 403. After a 429 or an outage, the next run tries again without it.
 *
 * Rejects with a `LogError` whose reason is `NotRetried` if the job has not failed, if its failed write may have happened, or if it has
 * written, undone or asked anything since.
 *
 * @example
 * ```ts
 * import { call, contract, openLog, retryJob, run, tool } from "@toolscope/promise"
 *
 * let key = "old"
 * const execute = async () => (key === "old" ? Promise.reject({ status: 403 }) : "sent")
 * const mail = tool({ name: "mail", contract: contract.request(), execute })
 * await using log = await openLog()
 * const options = { session: { id: "mail-7", log } }
 * console.log((await run(call(mail), options)).status) // => failed
 * key = "new"
 * await retryJob(log, "mail-7")
 * console.log((await run(call(mail), options)).value) // => sent
 * ```
 *
 * @category Run a job
 * @since 0.13.0
 */
export const retryJob = async (log: Log, id: string): Promise<void> => {
  checkStoredSession("retryJob()", { id, log })
  const retry = Effect.mapError(Session.retry(coreLog(log), id), (error) =>
    error._tag === "NotRetried"
      ? new LogError({ _tag: "NotRetried", session: id, why: error.why }, error.message)
      : toLogError(error)
  )
  return Effect.runPromise(retry)
}

/**
 * Lists the ids of the jobs that can continue after an answer, an expiry, a pause, a stop or a retry. Call it on a timer, and run each job
 * again. A job appears five seconds late, so that a process which still runs it goes first, and stays until it has run.
 * A database gives the 200 that are longest overdue. Rejects with a `LogError` if the log cannot be used.
 *
 * @category Run a job
 * @since 0.13.0
 */
export const dueJobs = async (log: Log): Promise<ReadonlyArray<string>> => {
  checkLog("dueJobs()", log)
  // only a log that cannot list its sessions fails with an `InboxError`, which is a mistake in its layer
  const due = Effect.catchTag(Session.due(coreLog(log)), "InboxError", Effect.die)
  return Effect.runPromise(Effect.mapError(due, toLogError))
}
