/**
 * The types that connect a run to its session and to its owner.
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

/** The environment of a run. A child run inherits most of it from its parent run. */
export interface RunContext extends SessionContext {
  /** The place of the outermost run, which may be this one. */
  readonly top: string
  readonly services: Context.Context<never>
  readonly limits: Limits
  /** The run's own budget. Without one, `account` is inherited. */
  readonly ownAccount: Account | undefined
  readonly approval: Approval<never> | undefined
  /** If the owner has a handle, the journal is readable, and the run waits for replies by default. */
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
  /** Limits the undo to `millis` from now. */
  readonly limit: (millis: number) => void
  readonly leave: () => void
}

/** The code that waits for a run. */
export interface Owner {
  /** The plan has succeeded; calls that it no longer needs may still run. */
  readonly succeeded: (() => void) | undefined
  readonly closed: () => void
}

/** The result of a run, for its owner. */
export interface Closed {
  readonly report: () => Report
  readonly exit: Exit.Exit<unknown, FanoutError<unknown>>
}
