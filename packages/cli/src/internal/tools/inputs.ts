/**
 * Asks for the values of `${input:ID}` in an MCP configuration, as VS Code does. Only a terminal can answer: elsewhere we ask nothing, and the configuration
 * is refused. The same happens if the person ends the question with Ctrl-D.
 */
import type { Config } from "@toolscope/mcp"
import { createInterface } from "node:readline/promises"
import { Writable } from "node:stream"
import { oneLine } from "../terminal/text.ts"

export const ask = async (
  inputs: ReadonlyArray<Config.Input>,
  stopped: AbortSignal
): Promise<{ readonly [id: string]: string }> => {
  const answers: Record<string, string> = {}
  if (!process.stdin.isTTY || !process.stderr.isTTY) return answers
  for (const input of inputs) {
    const answer = await askOne(input, stopped)
    if (answer === undefined) break
    answers[input.id] = answer
  }
  return answers
}

const askOne = async (
  { default: fallback = "", description, id, options, password }: Config.Input,
  stopped: AbortSignal
): Promise<string | undefined> => {
  let isHidden = false
  const shown = new Writable({
    write: (chunk: Buffer, _, done) => {
      if (!isHidden) process.stderr.write(chunk)
      done()
    }
  })
  const lines = createInterface({ input: process.stdin, output: shown, terminal: true })
  const closed = new AbortController()
  lines.on("close", () => {
    closed.abort()
  })
  // in raw mode Ctrl-C is a character
  lines.on("SIGINT", () => {
    process.kill(process.pid, "SIGINT")
  })
  const signal = AbortSignal.any([stopped, closed.signal])
  const choice = options === undefined ? "" : ` (${options.map(oneLine).join(", ")})`
  try {
    for (;;) {
      const answer = lines.question(`${oneLine(description ?? id)}${choice}: `, { signal })
      isHidden = password === true
      const given = (await answer) || fallback
      if (isHidden) process.stderr.write("\n")
      isHidden = false
      if (options === undefined || options.includes(given)) return given
    }
  } catch (error) {
    if (signal.aborted) return undefined
    throw error
  } finally {
    lines.close()
  }
}
