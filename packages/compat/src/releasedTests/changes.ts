/**
 * The last release, and those of its programs that fail now on purpose. Empty the list when you record the next release.
 */
import type { Change } from "./judge.ts"

export const lastRelease = { version: "0.14.0", commit: "7da072dce84750863c6bf2b0a6bde803d53ef0b7" } as const

export const changes: ReadonlyArray<Change> = []
