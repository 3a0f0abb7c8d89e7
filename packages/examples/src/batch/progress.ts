/** A progress bar with the amount spent. Without a terminal, only its last state is printed. */
import process from "node:process"
import { styleText } from "node:util"

export interface Progress {
  done: number
  usd: number
}

const width = 24

export const dollars = (usd: number): string => `$${usd.toFixed(2)}`

export const makeBar = (total: number, budget: number): Record<"update" | "end", (progress: Progress) => void> => {
  const { stdout } = process
  const clearLine = stdout.isTTY ? "\r\u001b[K" : ""
  const render = ({ done, usd }: Progress): string => {
    const filled = Math.floor((width * done) / total)
    const bar = styleText("green", "█".repeat(filled)) + styleText("gray", "░".repeat(width - filled))
    return `${clearLine}${bar}  ${done}/${total} reviews  ${dollars(usd)} of ${dollars(budget)} spent`
  }
  return {
    update: (progress) => {
      if (stdout.isTTY) stdout.write(render(progress))
    },
    end: (progress) => void stdout.write(`${render(progress)}\n`)
  }
}
