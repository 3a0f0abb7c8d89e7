/**
 * Lines that a user can paste into a shell.
 */
import { approvalWords } from "../args/approvals.ts"
import type { RunFlags } from "../args/arguments.ts"
import { nameOf } from "../sessions/logs.ts"
import { flag, shellLine } from "./shell.ts"

/** The line that runs this plan in a stored session. Without a `log`, it uses the default one. */
export const runLine = (
  flags: RunFlags,
  session: string,
  log: string | undefined,
  ...more: readonly [] | readonly [flag: string, value: string]
): string =>
  shellLine([
    ...["toolscope", "run", /^-./s.test(flags.plan) ? `./${flags.plan}` : flags.plan],
    ...flags.tools.flatMap((path) => flag("--tools", path)),
    ...(["mcp", "remote"] as const).flatMap((name) => flag(`--${name}`, flags[name])),
    ...approvalWords(flags),
    ...flag("--journal", flags.journal),
    ...flag("--log", log && nameOf(log)),
    ...flag("--session", session),
    ...(more.length === 0 ? [] : flag(...more))
  ])
