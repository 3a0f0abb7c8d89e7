/**
 * Permits of a session limit how many attempts run at the same time, in total, by tool and by resource.
 */
import type { Complain } from "./law.ts"
import { type CallTrace, type Event, followsSuspendedAttempt, type EventOf } from "./runIndex.ts"
import type { CallerAttempt, Session } from "./whole.ts"

export const checkPermits = (session: Session, complain: Complain): void => {
  const { concurrency, resources = {}, tools = {} } = session.opened?.limits ?? {}
  if (concurrency !== undefined) checkPermit(session, "attempts", concurrency, () => true, complain)
  for (const [name, limit] of Object.entries(tools))
    checkPermit(session, `attempts of ${name}`, limit, ({ node }) => node.tool === name, complain)
  for (const [name, limit] of Object.entries(resources))
    checkPermit(session, `attempts at ${name}`, limit, ({ contract }) => contract?.resource === name, complain)
}

/** An attempt holds no permit while it waits for a child run, a person or a rate limit, or pauses. */
const checkPermit = (
  session: Session,
  label: string,
  limit: number,
  needsPermit: (call: CallTrace) => boolean,
  complain: Complain
): void => {
  const { whole } = session
  const running = new Map<string, EventOf<"attempt.started">>()
  /** Assumes that the attempt holds no permit from now on, because the journal does not say when it gets one again. */
  const releaseWithCallers = (attempt: CallerAttempt | undefined) => {
    for (; attempt !== undefined; attempt = whole.insideAt(attempt)) running.delete(permitKeyOf(session, attempt))
  }
  const events = session.runs.flatMap(({ events }) => events)
  for (const event of events.sort((a, b) => whole.place(a) - whole.place(b))) {
    switch (event.type) {
      case "attempt.ended":
      case "attempt.refused":
      case "attempt.leftBehind":
      case "call.queued":
        running.delete(permitKeyOf(session, event))
        break
      case "fanout.opened":
      case "fanout.resumed":
        releaseWithCallers(whole.insideAt(event))
        break
      case "attempt.paused":
      case "question.asked":
        releaseWithCallers(event)
        break
      case "attempt.started": {
        const call = whole.runOf(event)!.index.call(event.call)
        if (call === undefined || !needsPermit(call) || followsSuspendedAttempt(call, event.attempt)) break
        running.set(permitKeyOf(session, event), event)
        const permitHolders = [...running.values()].filter((started) => !endsAtSameTime(session, started, event))
        if (permitHolders.length > limit)
          complain(`${permitHolders.length} ${label} ran at the same time, but the limit is ${limit}`, [
            session.opened,
            ...permitHolders
          ])
      }
    }
  }
}

/** Identifies a call in its run. Omits the attempt number, because a later attempt may continue the same child run. */
const permitKeyOf = ({ whole }: Pick<Session, "whole">, { call, run }: CallerAttempt) => `${whole.idOf(run)} ${call}`

/** The end of an attempt and the start that reuses its permit happen in one instant, in which the order of events means nothing. */
const endsAtSameTime = ({ whole }: Session, started: EventOf<"attempt.started">, event: Event): boolean => {
  const attempt = whole.runs
    .get(whole.idOf(started.run))!
    .index.call(started.call)!
    .attempts.find(({ number }) => number === started.attempt)
  const endEvent = attempt?.ended[0] ?? attempt?.leftBehind[0] ?? attempt?.refused[0]
  return endEvent !== undefined && endEvent.time === event.time
}
