/**
 * A law is a predicate over one run, which names the events that break it.
 *
 * A run's `whole` is the whole journal, in which `place` gives the position of an event.
 */
import type { Record } from "../../Ledger.ts"
import type { Event, Run } from "./runIndex.ts"
import type { Session } from "./whole.ts"

/**
 * A broken law.
 *
 * @since 0.1.0
 */
export interface Violation {
  /** Id of the law, such as `"G5"`. */
  readonly law: string
  readonly name: string
  readonly run: string
  /** When the run was opened, in milliseconds since the epoch. */
  readonly openedAt?: number
  /** One sentence. */
  readonly message: string
  /** The events that prove the violation, in the order of the journal. */
  readonly events: ReadonlyArray<Event>
  /** The records of the ledger that prove the violation. */
  readonly records: ReadonlyArray<Record>
}

/**
 * @since 0.1.0
 */
export interface Law {
  readonly id: string
  /** Three to six words. */
  readonly name: string
  /** One sentence that says what must hold. */
  readonly statement: string
  readonly check: (run: Run) => ReadonlyArray<Violation>
  /** Checks a whole session. */
  readonly checkSession?: (session: Session) => ReadonlyArray<Violation>
}

/** Reports a violation, with the events and records that prove it. Ignores those that are `undefined`. */
export type Complain = (
  message: string,
  events?: ReadonlyArray<Event | undefined>,
  records?: ReadonlyArray<Record>
) => void

type Checker<A> = (subject: A, complain: Complain) => void

/** Creates a law. `inspect` checks each run, and `inspectSession` each session. */
export const law = (
  id: string,
  name: string,
  statement: string,
  inspect: Checker<Run>,
  inspectSession?: Checker<Session>
): Law => {
  const collectViolations =
    <A extends Pick<Run, "id" | "whole">>(inspect: Checker<A>, openedAt: (subject: A) => number | undefined) =>
    (subject: A): ReadonlyArray<Violation> => {
      const violations: Array<Violation> = []
      inspect(subject, (message, events = [], records = []) => {
        const evidence = [...new Set(events.filter((event) => event !== undefined))]
        evidence.sort((a, b) => subject.whole.place(a) - subject.whole.place(b))
        violations.push({
          law: id,
          name,
          run: subject.id,
          openedAt: openedAt(subject) ?? 0,
          message,
          events: evidence,
          records
        })
      })
      return violations
    }
  return {
    id,
    name,
    statement,
    check: collectViolations(inspect, ({ index }) => index.opened?.time),
    ...(inspectSession === undefined
      ? {}
      : { checkSession: collectViolations(inspectSession, ({ opened }) => opened?.time) })
  }
}
