/**
 * A run depends on its surroundings: the session whose budget, permits and questions it shares, its limits, and the services of whoever
 * runs it. Whoever waits for the run gets its result.
 */
import type * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import type * as Option from "effect/Option"
import type { Scope } from "effect/Scope"
import type { FanoutError } from "../../FanoutError.ts"
import type { Journal } from "../../Journal.ts"
import type { Quarantine } from "../../Quarantine.ts"
import type { Policy } from "../../Questions.ts"
import type { Report } from "../../Report.ts"
import type { Approval } from "../../Tool.ts"
import type { Account } from "../admission/account.ts"
import type { Admission, Pace } from "../admission/admission.ts"
import type { Limits } from "../plan/limits.ts"
import type { CallFacts } from "../run/facts.ts"
import type { Run } from "../run/run.ts"
import type { Board } from "./board.ts"

/** Undoes an effect; everything it needs is provided. */
export type BoundUndo = (value: Option.Option<unknown>) => Effect.Effect<unknown, unknown, Scope>

/** The parts of a session that its runs share. */
export interface SessionContext {
  readonly id: string
  readonly epoch: number
  readonly journal: Journal
  readonly quarantine: Quarantine
  readonly admission: Admission
  readonly account: Account | undefined
  readonly pace: Pace | undefined
  readonly board: Board
  readonly onSettled: ((run: Run, call: CallFacts) => void) | undefined
}

/** Everything around a run. A child run takes most of this from the run of its caller. */
export interface RunContext extends SessionContext {
  /** The place of the outermost run: its own, or that of the run around all that are around it. */
  readonly top: string
  readonly services: Context.Context<never>
  readonly limits: Limits
  /** Its own budget, if it has one. `account` is that, or the one around it. */
  readonly ownAccount: Account | undefined
  readonly approval: Approval<never> | undefined
  /** Does its owner have a handle? Then questions are waited for, unless a policy says otherwise, and the journal can be read. */
  readonly hasHandle: boolean
  readonly questions: Policy | undefined
  /** Whether a budget, a pace or a permit limits one of its calls. */
  readonly isLimited: boolean
  /** Whether any run that shares its board has asked a question. */
  readonly hasQuestions: boolean
  /** Ends the board, unless it belongs to a session. */
  readonly close: () => void
}

/** An undo that runs, or has run, in this process. */
export interface Undoing {
  readonly isOver: boolean
  readonly fiber: Fiber.Fiber<unknown, unknown> | undefined
  /** Gives the undo so many milliseconds from now. */
  readonly limit: (millis: number) => void
  readonly leave: () => void
}

/** The code that waits for a run. */
export interface Owner {
  /** The plan has succeeded; calls that it no longer needs may still run. */
  readonly succeeded?: () => void
  readonly closed: () => void
}

/** The result of a run, for its owner. */
export interface Closed {
  readonly report: () => Report
  readonly exit: Exit.Exit<unknown, FanoutError<unknown>>
}
