// The tests that may catch a negative control.
import { globSync } from "node:fs"
import { fileURLToPath } from "node:url"

export interface Suite {
  readonly name: string
  readonly files: ReadonlyArray<string>
  /** The suite runs first for the faults whose names match. */
  readonly subject?: RegExp
}

const root = fileURLToPath(new URL("../../../", import.meta.url))

const tests = (name: string, pattern: RegExp): ReadonlyArray<string> => {
  const files = globSync(`packages/${name}/test/**/*.test.ts`, { cwd: root })
    .map((file) => file.replaceAll("\\", "/"))
    .filter((file) => pattern.test(file))
  if (files.length === 0)
    throw new Error(`No test of packages/${name} matches ${pattern}. If they have moved, mend its suite.`)
  return files
}

export const suites: ReadonlyArray<Suite> = [
  { name: "core tests", files: tests("core", /\/test\/(?!decision\/)/) },
  { name: "log tests", files: tests("durable", /\/test\/(?!live\/|proof\/(?!boundaries))/) },
  { name: "decision tests", files: tests("core", /\/test\/decision\//) },
  { name: "laws over the zoo", files: tests("{testing,proof}", /laws|zoo/) },
  {
    name: "duplicate tests",
    files: ["agent", "ai-sdk", "integration"].flatMap((name) =>
      tests(name, /\/test\/(repeats|sameChange|checkWith|ownLoop)/)
    ),
    subject: /^duplicate:/
  },
  { name: "ledger of once", files: tests("{core,proof}", /\/test\/once\//), subject: /^once:/ },
  { name: "ledger of scopes", files: tests("core", /\/scopes\.property/), subject: /^scope:/ },
  { name: "ledger of checkouts", files: tests("integration", /\/test\/checkouts\//), subject: /^checkout:/ },
  { name: "sweep of stops", files: tests("agent", /\/stops\.sweep/), subject: /^stop:/ },
  { name: "rules of async calls", files: tests("agent", /\/async\/rules/), subject: /^async:/ },
  {
    name: "commands and the process table",
    files: tests("{core,node}", /\/(replay\/commands|shell\.strangers)/),
    subject: /^command:/
  },
  { name: "order of effects", files: tests("{core,agent}", /\/test\/orderOf(Effects|Turn)\./), subject: /^order:/ },
  { name: "sweep", files: tests("{testing,proof}", /\/sweep/) }
]
