/**
 * Finds a suspension by its report. This file is apart from `suspension.ts`, so that no public type leads to the engine's.
 */
import type { Suspended } from "../../FanoutError.ts"
import type { Report } from "../../Report.ts"

export const suspensionsByReport: WeakMap<Report, Suspended<unknown>> = new WeakMap()

/**
 * Returns the `Suspended`, and with it the snapshot, of the fan-out that made this report. Returns `undefined` if the
 * fan-out was not suspended, or has a log.
 *
 * @deprecated Store the run in a log: see `Session.run`.
 * @category Deprecated
 * @since 0.2.0
 */
export const suspensionOf = (report: Report): Suspended<unknown> | undefined => suspensionsByReport.get(report)
