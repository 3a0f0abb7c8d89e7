import type { JobRows } from "@toolscope/durable/internal/shared/jobRows"
import * as Context from "effect/Context"

/** The rows of the index of jobs. A swept runner has none. */
export const Rows = Context.Reference<JobRows | undefined>("@toolscope/cluster/JobRows", {
  defaultValue: () => undefined
})
