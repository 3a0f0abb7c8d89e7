/**
 * The ledger of a scenario records what the tools, the caller and the runner did, in order.
 *
 * The ledger is an append-only file. A tool writes each line before it continues, so a killed process leaves the ledger complete. Runners never
 * see it. Times are milliseconds of a monotonic clock.
 *
 * @category Read results
 * @since 0.1.0
 */
import type { Claim, Question } from "./Runner.ts"

interface At {
  readonly at: number
  readonly turn: number
}

/**
 * An event of one attempt. `signalled` means that its signal was aborted, `effect` that its effect has landed.
 *
 * @since 0.1.0
 */
export interface ToolLine extends At {
  readonly what: "started" | "signalled" | "cleaning" | "cleaned" | "effect" | "ended"
  readonly call: string
  /** Counted from 1 over all turns. */
  readonly attempt: number
  /** Present in `ended` only. */
  readonly how?: "answered" | "malformed" | "failed" | "aborted"
}

/**
 * An action of the caller, or what the runner returned to it.
 *
 * @since 0.1.0
 */
export type CallerLine =
  | (At & { readonly what: "turn"; readonly calls: ReadonlyArray<string> })
  | (At & { readonly what: "aborted" })
  | (At & {
      readonly what: "answered"
      readonly answers: { readonly [call: string]: boolean }
      readonly again: boolean
    })
  /** The caller wants to answer these calls, but the runner has shown no question for them. */
  | (At & { readonly what: "unasked"; readonly calls: ReadonlyArray<string> })
  | (At & {
      readonly what: "returned"
      readonly claims: ReadonlyArray<Claim>
      readonly questions: ReadonlyArray<Question>
      /** The error that the runner threw, or returned beside its claims. */
      readonly error?: string | undefined
      readonly threw: boolean
    })

/**
 * An event of the process as a whole.
 *
 * @since 0.1.0
 */
export type ProcessLine =
  | (At & {
      readonly what: "runner"
      readonly name: string
      readonly version: string | undefined
      readonly settings: string | undefined
      readonly can: ReadonlyArray<string>
      /** Present if the runner has `replan`. */
      readonly replans?: true
      /** Present if the runner has `mcp`. */
      readonly callsMcp?: true
      /** Present if the runner has `shell`. */
      readonly hasShell?: true
    })
  | (At & { readonly what: "notARunner"; readonly error: string })
  /** An uncaught error. Outside of the eval it would have ended the program. */
  | (At & { readonly what: "uncaught"; readonly error: string })
  | (At & { readonly what: "watched" })

/**
 * @since 0.1.0
 */
export type Line = ToolLine | CallerLine | ProcessLine

/**
 * Reads a ledger. Ignores a last line that was cut off.
 *
 * @category Read results
 * @since 0.1.0
 */
export const parse = (text: string): ReadonlyArray<Line> =>
  text
    .slice(0, text.lastIndexOf("\n") + 1)
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => JSON.parse(line) as Line)

/**
 * @category Read results
 * @since 0.1.0
 */
export const isTool = (line: Line): line is ToolLine => "call" in line
