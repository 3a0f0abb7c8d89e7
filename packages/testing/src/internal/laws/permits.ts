/**
 * Permits of a session limit how many attempts run at the same time, in total, by tool and by resource.
 */
import type { Complain } from "./law.ts"
import { type CallTrace, type Event, isAgain, type Of } from "./runIndex.ts"
import type { Inside, Session } from "./whole.ts"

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
  what: string,
  limit: number,
  needs: (call: CallTrace) => boolean,
  complain: Complain
): void => {
  const { whole } = session
  const running = new Map<string, Of<"attempt.started">>()
  /** Assumes that the attempt holds no permit from now on, because the journal does not say when it gets one again. */
  const paused = (at: Inside | undefined) => {
    for (; at !== undefined; at = whole.insideAt(at)) running.delete(idOf(session, at))
  }
  const events = session.runs.flatMap(({ events }) => events)
  for (const event of events.sort((a, b) => whole.place(a) - whole.place(b))) {
    switch (event.type) {
      case "attempt.ended":
      case "attempt.refused":
      case "attempt.leftBehind":
      case "call.queued":
        running.delete(idOf(session, event))
        break
      case "fanout.opened":
      case "fanout.resumed":
        paused(whole.insideAt(event))
        break
      case "attempt.paused":
      case "question.asked":
        paused(event)
        break
      case "attempt.started": {
        const call = whole.runOf(event)!.index.call(event.call)
        if (call === undefined || !needs(call) || isAgain(call, event.attempt)) break
        running.set(idOf(session, event), event)
        const here = [...running.values()].filter((started) => !endsNow(session, started, event))
        if (here.length > limit)
          complain(`${here.length} ${what} ran at the same time, but the limit is ${limit}`, [session.opened, ...here])
      }
    }
  }
}

/** Omits the attempt, because a later attempt may continue the same child run. */
const idOf = ({ whole }: Pick<Session, "whole">, { call, run }: Inside) => `${whole.idOf(run)} ${call}`

/** The end of an attempt and the start that reuses its permit happen in one instant, in which the order of events means nothing. */
const endsNow = ({ whole }: Session, started: Of<"attempt.started">, now: Event): boolean => {
  const attempt = whole.runs
    .get(whole.idOf(started.run))!
    .index.call(started.call)!
    .attempts.find(({ number }) => number === started.attempt)
  const over = attempt?.ended[0] ?? attempt?.leftBehind[0] ?? attempt?.refused[0]
  return over !== undefined && over.time === now.time
}
