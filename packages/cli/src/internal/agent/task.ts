/**
 * Reads the task of `toolscope agent`: its prompt, and with `--stdin` the text on standard input.
 */
import * as TextFile from "@toolscope/core/internal/shared/textFile"
import { documentLimits } from "@toolscope/core/internal/shared/plans"
import { fstatSync } from "node:fs"
import type { AgentFlags } from "../args/agentArguments.ts"
import { describe } from "../describe.ts"
import { fault } from "../refusal.ts"
import { readBytes } from "../run/planFile.ts"
import type { Step } from "../tools/sources.ts"

const refuse = (why: string): Step<string> => ({ value: "", faults: [fault(`--stdin: ${why}`, "BadUsage")] })

/** Whether a shell has connected a pipe or a file. Reading it would take the text from a loop around the command, or wait for ever. */
export const hasPipedInput = (): boolean => {
  const input = fstatSync(0)
  return input.isFIFO() || (input.isFile() && input.size > 0)
}

export const readTask = async ({ agent, plan: prompt }: AgentFlags): Promise<Step<string>> => {
  if (!agent.stdin) return { value: prompt, faults: [] }
  const howToPass = "pipe a text into the command, or add < FILE. A session continues only with its first text"
  if (process.stdin.isTTY) return refuse(`standard input is a terminal: ${howToPass}`)
  try {
    const bytes = await readBytes("-", () => Promise.resolve(false))
    if (bytes === undefined)
      return refuse(`the text has more than ${documentLimits.bytes / 1024 / 1024} MiB: let a tool read parts of it`)
    const text = TextFile.decode(bytes)
    if (text.trim() === "") return refuse(`standard input is empty: ${howToPass}`)
    return { value: `${prompt}\n\n${text}`, faults: [] }
  } catch (error) {
    return refuse(`standard input cannot be read as text: ${describe(error)}`)
  }
}
