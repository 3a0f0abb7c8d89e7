/**
 * Measures the agent beside other frameworks. These are installed in `packages/eval/peers`, so the measurement runs there.
 */
import { execFileSync } from "node:child_process"
import { fileURLToPath } from "node:url"

/** All times are milliseconds of CPU. */
export interface Agents {
  readonly steps: ReadonlyArray<{
    readonly calls: number
    readonly ours: number
    readonly peers: Readonly<Record<string, number>>
  }>
  readonly growth: ReadonlyArray<{ readonly calls: number; readonly ours: number }>
  readonly chats: ReadonlyArray<{ readonly message: number; readonly ours: number }>
}

const script = fileURLToPath(new URL("../../eval/peers/agentSteps.ts", import.meta.url))

export const measureAgents = (isQuick: boolean): Agents => {
  const args = [...process.execArgv, script, ...(isQuick ? ["--quick"] : [])]
  return JSON.parse(execFileSync(process.execPath, args, { encoding: "utf8", stdio: ["ignore", "pipe", 2] })) as Agents
}

const table = (heads: ReadonlyArray<string>, rows: ReadonlyArray<readonly [number, ...Array<number>]>): string =>
  [
    heads,
    heads.map(() => "---:"),
    ...rows.map(([size, ...rest]) => [size.toLocaleString("en"), ...rest.map((cell) => cell.toFixed(2))])
  ]
    .map((cells) => `| ${cells.join(" | ")} |`)
    .join("\n")

export const tableOfAgents = ({ chats, growth, steps }: Agents): string =>
  [
    table(
      ["calls in a step", "Toolscope, ms", ...Object.keys(steps[0]!.peers), "ratio to the fastest (aim: 1)"],
      steps.map(({ calls, ours, peers }) => {
        const others = Object.values(peers)
        return [calls, ours, ...others, ours / Math.min(...others)]
      })
    ),
    table(
      ["calls in a step", "Toolscope, ms", "ratio per call (aim: 1)"],
      growth.map(({ calls, ours }) => [calls, ours, ours / calls / (growth[0]!.ours / growth[0]!.calls)])
    ),
    table(
      ["message of a chat", "Toolscope, ms", "ratio (aim: 2)"],
      chats.map(({ message, ours }) => [message, ours, ours / chats[0]!.ours])
    )
  ].join("\n\n")
