/**
 * Messages for the ways in which a program can end without a value.
 */
import type { Tool } from "@toolscope/core"
import type { CodeError } from "../CodeError.ts"
import { search } from "./declarations.ts"
import type { Failure, Limits } from "./protocol.ts"

const megabytes = (bytes: number): string => `${Math.round(bytes / 2 ** 20)} MiB`

const excess: Readonly<Record<keyof Limits, (limit: number) => string>> = {
  time: (limit) => `computed for more than ${limit} ms. Look for an endless loop, or compute less`,
  memory: (limit) => `needed more than ${megabytes(limit)} of memory. Keep less data at once`,
  stack: (limit) => `needed more than ${limit} bytes of stack. Use a loop instead of recursion`,
  source: (limit) => `is longer than ${limit} characters, so nothing ran. Split it into several programs`,
  output: (limit) => `returned more than ${limit} characters. Return only what you need`,
  logs: (limit) => `logged more than ${limit} characters. Log less`,
  calls: (limit) => `made more than ${limit} calls, or three times as many sleeps. Do less in one program`
}

/** A thrown value can be as long as the program's memory. */
const maxMessage = 4_000

export const noSuchTool = (name: string, tools: ReadonlyArray<Tool.Any>): string => {
  const isFew = tools.length <= 30
  const offered = (isFew ? tools : search(tools, name).slice(0, 10)).map((tool) => tool.name).join(", ")
  const hint = offered === "" ? "" : `. ${isFew ? "Available" : "Similar"} tools: ${offered}`
  return `there is no tool named ${JSON.stringify(name.slice(0, 200))}${hint}`
}

export const explain = (
  failure: Failure,
  limits: Limits,
  tools: ReadonlyArray<Tool.Any>
): Pick<CodeError, "message" | "reason"> => {
  const place = "line" in failure && failure.line > 0 ? { line: failure.line } : {}
  const at = place.line === undefined ? "" : `line ${place.line}: `
  switch (failure._tag) {
    case "Invalid":
      return {
        reason: { _tag: "Invalid", ...place },
        message: `${at}${failure.message.slice(0, maxMessage)}. Nothing ran`
      }
    case "UnknownTool":
      return {
        reason: { _tag: "UnknownTool", tool: failure.tool, ...place },
        message: `${at}${noSuchTool(failure.tool, tools)}. Nothing ran`
      }
    case "Threw":
      return { reason: { _tag: "Threw", ...place }, message: at + failure.message.slice(0, maxMessage).toWellFormed() }
    case "LimitExceeded":
      return { reason: failure, message: `the program ${excess[failure.limit](limits[failure.limit])}` }
    case "Unavailable":
      return { reason: { _tag: "Unavailable" }, message: failure.message }
  }
}
