/**
 * The last release, and those of its programs that fail now on purpose. Empty the list when you record the next release.
 */
import type { Change } from "./judge.ts"

export const lastRelease = { version: "0.13.0", commit: "92b9c07319e53e30fbdcdf7213a2179bfebde26d" } as const

export const changes: ReadonlyArray<Change> = []
