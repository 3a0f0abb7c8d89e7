/**
 * Schemas of reports and journals, for programs that read them from files.
 *
 * The types are in `Format` of `@toolscope/core`.
 *
 * @category Read results
 * @since 0.1.0
 */
import { Journal, Report as CoreReport } from "@toolscope/core"

/**
 * A report, as `Report.toJson` writes it.
 *
 * @category Schemas
 * @since 0.1.0
 */
export const Report = CoreReport.Json

/**
 * An event, as one line of NDJSON. `call` is the id of a call and `node` a JSON Pointer into the plan. `time` is in
 * milliseconds since 1970. `seq` grows by one with each event of a journal.
 *
 * @category Schemas
 * @since 0.1.0
 */
export const Event = Journal.Event
