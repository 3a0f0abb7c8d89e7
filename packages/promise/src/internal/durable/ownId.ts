/** Refuses a `runSession` that would wait for a job around it, because the two have one id. */
import { describeWaitForItself } from "@toolscope/core/internal/shared/stops"
import type { Log } from "@toolscope/core/Log"
import { usageError } from "../arguments.ts"
import { currentJobToken } from "../asyncContext.ts"

/** Identifies one run of a job, and knows the jobs around it. Make it in the context of the code that starts the job. */
export class JobToken {
  readonly log: Log
  readonly id: string
  readonly enclosingJob: JobToken | undefined = findEnclosingJob()
  hasEnded = false

  constructor(log: Log, id: string) {
    this.log = log
    this.id = id
  }
}

const findEnclosingJob = (): JobToken | undefined => {
  const token = currentJobToken()
  return token instanceof JobToken ? token : undefined
}

export const isInsideJob = (log: Log, id: string): boolean => {
  for (let job = findEnclosingJob(); job !== undefined && !job.hasEnded; job = job.enclosingJob)
    if (job.log === log && job.id === id) return true
  return false
}

/** No promise shows whether it is awaited. So code that starts its job's next run gets this long to end without it. */
const graceMillis = 5_000
const pollMillis = 20

/** Resolves once the current code no longer belongs to a job with this id, or the signal is aborted. */
export const refuseOwnId = async (log: Log, id: string, signal: AbortSignal | undefined): Promise<void> => {
  for (let waitedMillis = 0; isInsideJob(log, id) && signal?.aborted !== true; waitedMillis += pollMillis) {
    if (waitedMillis >= graceMillis) throw usageError("runSession()", describeWaitForItself(id))
    await new Promise((resolve) => setTimeout(resolve, pollMillis))
  }
}
