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
    ...commandOf(flags),
    ...flags.tools.flatMap((path) => flag("--tools", path)),
    ...(["mcp", "remote"] as const).flatMap((name) => flag(`--${name}`, flags[name])),
    ...approvalWords(flags),
    ...flag("--journal", flags.journal),
    ...flag("--log", log && nameOf(log)),
    ...flag("--session", session),
    ...(more.length === 0 ? [] : flag(...more)),
    ...(looksLikeFlag(flags) && flags.agent !== undefined ? ["--", flags.plan] : [])
  ])

const looksLikeFlag = ({ plan }: RunFlags): boolean => /^-./s.test(plan)

const commandOf = (flags: RunFlags): ReadonlyArray<string> => {
  const { agent, plan } = flags
  if (agent === undefined) return ["toolscope", "run", looksLikeFlag(flags) ? `./${plan}` : plan]
  const settings = [
    ...flag("--model", agent.model),
    ...flag("--max-turns", agent.maxTurns?.toString()),
    ...flag("--max-equal-turns", agent.maxEqualTurns?.toString()),
    ...flag("--on-overflow", agent.onOverflow),
    ...(agent.stdin ? ["--stdin"] : []),
    ...flag("--instructions", agent.instructions),
    ...agent.budget.flatMap((limit) => flag("--budget", limit)),
    ...(agent.modelTimeout === undefined ? [] : ["--model-timeout", `${agent.modelTimeout}ms`]),
    ...(agent.asyncAfter === undefined ? [] : ["--async-after", `${agent.asyncAfter}ms`])
  ]
  return ["toolscope", "agent", ...(looksLikeFlag(flags) ? [] : [plan]), ...settings]
}

/** The word for what the command runs. */
export const subjectOf = ({ agent }: Pick<RunFlags, "agent">): string => (agent === undefined ? "plan" : "prompt")
