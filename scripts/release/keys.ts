// Keys each step of `.ci/release` by what it reads. The release skips a step that has passed under the same key.
//
// - **Own inputs.** A key covers the files that the step declares, all that those name, and the built JavaScript of its packages.
// - **Shared inputs.** Every key also covers `readByAll` and the environment.
// - **Unclaimed files restart everything.** If no step claims a file, we cannot tell who reads it, so every key covers it.
import { hash } from "node:crypto"
import type { Checkout } from "./checkout.ts"
import { listPackages, makeFollower } from "./follow.ts"
import { checkedByRun, figures, type Inputs, inputsOfFiles, type Pattern, readByAll, steps } from "./steps.ts"

/** A step, or one test file of a step. */
export interface Unit {
  readonly step: string
  readonly test: string | undefined
  readonly claims: ReadonlySet<string>
  readonly copies: ReadonlyArray<string>
}

export const matches = (file: string, pattern: Pattern): boolean => {
  if (typeof pattern !== "string") return pattern.test(file)
  return pattern.endsWith("/") ? file.startsWith(pattern) : file === pattern
}

const isAmong = (patterns: ReadonlyArray<Pattern>, file: string): boolean =>
  patterns.some((pattern) => matches(file, pattern))

export const listUnits = (checkout: Checkout): ReadonlyArray<Unit> => {
  const follow = makeFollower(checkout)
  const select = (patterns: ReadonlyArray<Pattern> = []) => checkout.files.filter((file) => isAmong(patterns, file))
  const published = listPackages(checkout).filter((one) => one.private !== true)
  const startsOf = ({ runs, usesAllPackages }: Inputs) => [
    ...select(runs),
    ...(usesAllPackages === true ? published.map(({ folder }) => `${folder}/package.json`) : [])
  ]

  const claimsOf = (inputs: Inputs, test: string | undefined): ReadonlySet<string> => {
    const starts = new Set([...startsOf(inputs), ...(test === undefined ? [] : [test])])
    const reached = new Set(starts)
    const texts = select(inputs.reads)
    for (const file of reached) {
      const declared = inputsOfFiles[file]
      if (declared !== undefined) texts.push(...select(declared.reads))
      // a shared script names the programs of all steps
      const named = starts.has(file) || !isAmong(readByAll, file) ? follow(file) : []
      for (const next of [...named, ...(declared === undefined ? [] : startsOf(declared))]) reached.add(next)
    }
    return new Set([...reached, ...texts])
  }

  const allTests = checkout.files.filter((file) => /^packages\/[^/]+\/test\/.*\.test\.ts$/.test(file))
  return Object.entries(steps).flatMap(([step, { tests, ...inputs }]) => {
    const parts = tests === undefined ? [undefined] : allTests.filter((file) => tests(file, checkout.read))
    return parts.map((test) => ({ step, test, claims: claimsOf(inputs, test), copies: select(inputs.copies) }))
  })
}

export const listSharedFiles = (checkout: Checkout, units: ReadonlyArray<Unit>): ReadonlyArray<string> => {
  const isClaimed = (file: string) => isAmong(checkedByRun, file) || units.some(({ claims }) => claims.has(file))
  return checkout.files.filter((file) => isAmong(readByAll, file) || !isClaimed(file))
}

export interface Key {
  readonly key: string
  readonly step: string
  readonly test: string | undefined
}

export const listKeys = (checkout: Checkout): ReadonlyArray<Key> => {
  const inputs = [...checkout.files, ...checkout.built].filter((file) => !isAmong(figures, file)).toSorted()
  const lines = inputs.map((file) => ({ file, line: `${file} ${hash("sha256", checkout.read(file))}\n` }))
  const digest = (files: ReadonlySet<string>) =>
    hash("sha256", lines.flatMap(({ file, line }) => (files.has(file) ? line : [])).join(""))

  const units = listUnits(checkout)
  const shared = digest(new Set(listSharedFiles(checkout, units)))
  return units.map(({ claims, copies, step, test }) => {
    const own = digest(new Set([...claims, ...copies]))
    return { key: hash("sha256", [checkout.environment, shared, own].join("\n")).slice(0, 32), step, test }
  })
}
