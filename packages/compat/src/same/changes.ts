/**
 * The quick tests whose requests, ticks or events differ from those of the last release on purpose. Empty the list when you
 * record the next release.
 */
import type { Change } from "./report.ts"

export const changes: ReadonlyArray<Change> = []
