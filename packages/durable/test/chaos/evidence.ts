/**
 * Keeps the seed and the ledger of a failed chaos run. Its faults depend on timing, so the failure may not come again.
 */
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { inspect } from "node:util"

/** Not in the temporary folder, which a test run removes. */
const failures = resolve(import.meta.dirname, "../../../../chaos-failures")

export interface Run {
  readonly name: string
  readonly options: { readonly seed: number }
  /** Read when the run has ended. */
  readonly ledger: unknown
}

const withMaps = (_key: string, value: unknown): unknown => (value instanceof Map ? Object.fromEntries(value) : value)

/** A run has failed if its judge finds a problem, if it throws, or if it ends the process with an uncaught error. */
export const keepIfFailed = async <A>(
  { ledger, name, options }: Run,
  play: () => Promise<A>,
  listProblems: (result: A) => ReadonlyArray<string>,
  parent: string = failures
): Promise<A> => {
  const keep = (problems: ReadonlyArray<string>): void => {
    mkdirSync(parent, { recursive: true })
    const folder = mkdtempSync(join(parent, `${name}-seed-${options.seed}-`))
    writeFileSync(join(folder, "run.json"), JSON.stringify({ ...options, problems }, null, 2))
    writeFileSync(join(folder, "ledger.json"), JSON.stringify(ledger, withMaps, 2))
    console.error(`the chaos run failed with seed ${options.seed}. Its options, problems and ledger are in ${folder}`)
  }
  const keepError = (error: unknown): void => keep([inspect(error)])
  process.once("uncaughtExceptionMonitor", keepError)
  try {
    const result = await play()
    const problems = listProblems(result)
    if (problems.length > 0) keep(problems)
    return result
  } catch (error) {
    keepError(error)
    throw error
  } finally {
    process.off("uncaughtExceptionMonitor", keepError)
  }
}
