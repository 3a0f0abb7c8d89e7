/**
 * Runs all measurements of the agent, and formats them.
 */
import { type ChatRow, type GrowthRow, measureChats, measureGrowth } from "./agentGrowth.ts"
import { times } from "./programs.ts"
import { measureSteps, measureWaits, type StepRow, type WaitRow } from "./steps.ts"

export interface Agents {
  readonly steps: ReadonlyArray<StepRow>
  readonly waits: ReadonlyArray<WaitRow>
  readonly growth: ReadonlyArray<GrowthRow>
  readonly chats: ReadonlyArray<ChatRow>
}

export const measureAgents = async (isQuick: boolean): Promise<Agents> => ({
  steps: await measureSteps(isQuick),
  waits: await measureWaits(isQuick),
  growth: await measureGrowth(isQuick),
  chats: await measureChats(isQuick)
})

const table = (heads: ReadonlyArray<string>, rows: ReadonlyArray<ReadonlyArray<string>>): string =>
  [heads, heads.map(() => "---:"), ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n")

const whole = (number: number): string => Math.round(number).toLocaleString("en")

export const tableOfAgents = ({ chats, growth, steps, waits }: Agents): string =>
  [
    table(
      ["calls", "`streamText`, ms of CPU", "`Agent.stream`, ms of CPU", "ratio"],
      steps.map(({ agent, calls, ratio, sdk }) => [whole(calls), sdk.toFixed(1), agent.toFixed(1), times(ratio)])
    ),
    table(
      [
        "order of the reads",
        "`streamText`, ms",
        "`Agent.stream`, ms",
        "with `early: true`, ms",
        "ratio to `streamText`"
      ],
      waits.map(({ agent, early, order, sdk }) => [order, ...[sdk, agent, early].map(whole), (early / sdk).toFixed(2)])
    ),
    table(
      ["calls in a scripted step", "ms of CPU", "ratio per call"],
      growth.map(({ calls, ours }) => {
        const ratio = ours / calls / (growth[0]!.ours / growth[0]!.calls)
        return [whole(calls), ours.toFixed(1), ratio.toFixed(2)]
      })
    ),
    table(
      ["message of a chat", "ms of CPU", "ratio"],
      chats.map(({ message, ours }) => [whole(message), ours.toFixed(1), (ours / chats[0]!.ours).toFixed(2)])
    )
  ].join("\n\n")
