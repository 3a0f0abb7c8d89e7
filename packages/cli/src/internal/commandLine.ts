/**
 * Lines that a user can paste into a shell.
 */
import type { RunFlags } from "./arguments.ts"
import { nameOf } from "./logs.ts"

/** The line that runs this plan in a stored session. Without a `log`, it uses the default one. */
export const runLine = (
  flags: RunFlags,
  session: string,
  log: string | undefined,
  ...more: ReadonlyArray<string>
): string =>
  shellLine([
    ...["toolscope", "run", flags.plan, ...flags.tools.flatMap((path) => ["--tools", path])],
    ...(flags.mcp === undefined ? [] : ["--mcp", flags.mcp]),
    ...(flags.remote === undefined ? [] : ["--remote", flags.remote]),
    ...(flags.approve === undefined ? [] : ["--approve", flags.approve]),
    ...(flags.journal === undefined ? [] : ["--journal", flags.journal]),
    ...(log === undefined ? [] : ["--log", nameOf(log)]),
    ...["--session", session, ...more]
  ])

export const shellLine = (words: ReadonlyArray<string>): string => words.map(quoted).join(" ")

const quoted = (text: string): string => (/^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`)
