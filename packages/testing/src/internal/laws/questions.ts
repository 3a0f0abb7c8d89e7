/**
 * The law about questions: who may ask, how a question is closed, and that suspending and resuming a run loses and repeats nothing.
 *
 * An approval belongs to attempt 0, because it precedes the first attempt.
 */
import * as Equal from "effect/Equal"
import { stopsWholeCall } from "./outsideStops.ts"
import { effectStateAfter } from "./effectTraces.ts"
import { type Complain, law } from "./law.ts"
import {
  hasSideEffects,
  type AttemptTrace,
  openingOrResumeBefore,
  type CallTrace,
  type Event,
  marksCommits,
  type EventOf,
  endEventOf,
  type Run,
  wasCallerCutOff,
  wasSuspendedBeforeTool,
  wasResumedBetween
} from "./runIndex.ts"
import type { Whole } from "./whole.ts"

type QuestionEvent = EventOf<"question.asked" | "question.answered" | "question.withdrawn">
type Close = EventOf<"fanout.closed">

/** One question. If a further attempt or a resumed run asks it again, it is still the same question. */
interface QuestionTrace {
  readonly id: string
  readonly events: ReadonlyArray<QuestionEvent>
}

export const askedAndClosed = law(
  "G10",
  "Asked questions survive",
  "Only a running attempt asks, and each question has its own id. A question is closed once: answered, denied, expired, or withdrawn with a reason. It does not stay open longer than the attempt that asked. A call that needs approval starts only after it. A fan-out closes without open questions, or is suspended and lists them with the calls that wait. If it continues, it repeats no answered question and no committed effect.",
  (run, complain) => {
    for (const question of questionsOf(run.whole).get(run.id) ?? []) checkQuestion(run, question, complain)
    for (const call of run.index.calls) {
      checkApproval(run, call, complain)
      checkDenied(call, complain)
      checkTimeouts(run, call, complain)
      checkResumes(run, call, complain)
    }
    const { closed, suspensions } = run.index
    const closes = [...suspensions.map(({ closed }) => closed), ...(closed === undefined ? [] : [closed])]
    for (const close of closes) checkClose(run, close, openingOrResumeBefore(run, close), complain)
  }
)

const isBefore = (run: Run, a: Event, b: Event): boolean => run.whole.place(a) < run.whole.place(b)

const questionCache = new WeakMap<Whole, ReadonlyMap<string, ReadonlyArray<QuestionTrace>>>()

/** All questions, by the id of their run. */
const questionsOf = (whole: Whole): ReadonlyMap<string, ReadonlyArray<QuestionTrace>> => {
  let questionsByRun = questionCache.get(whole)
  if (questionsByRun === undefined) {
    const byRun = new Map<string, Map<string, Array<QuestionEvent>>>()
    const asked = new Map<string, Event>()
    for (const event of whole.events) {
      if (event.type !== "question.asked" && event.type !== "question.answered" && event.type !== "question.withdrawn")
        continue
      // if the child run that asked does not run, its caller withdraws the question
      const run = whole.idOf((event.type === "question.asked" ? event : (asked.get(event.question) ?? event)).run)
      if (event.type === "question.asked") asked.set(event.question, event)
      const ownQuestions = byRun.get(run) ?? new Map<string, Array<QuestionEvent>>()
      byRun.set(run, ownQuestions)
      ownQuestions.set(event.question, [...(ownQuestions.get(event.question) ?? []), event])
    }
    questionsByRun = new Map(
      [...byRun].map(([run, ownQuestions]) => [run, [...ownQuestions].map(([id, events]) => ({ id, events }))])
    )
    questionCache.set(whole, questionsByRun)
  }
  return questionsByRun
}

/** The state of the question just before an event. */
const stateAt = (run: Run, { events }: QuestionTrace, at: Event): "none" | "open" | ClosedState => {
  const last = events.findLast((event) => isBefore(run, event, at))
  if (last === undefined) return "none"
  return last.type === "question.asked" ? "open" : closedStateOf(last)
}

type ClosedState = "answered" | "denied" | "expired" | "withdrawn"

const closedStateOf = (event: EventOf<"question.answered" | "question.withdrawn">): ClosedState =>
  event.type === "question.withdrawn" ? "withdrawn" : event.reply === "answer" ? "answered" : event.reply

const checkQuestion = (run: Run, question: QuestionTrace, complain: Complain): void => {
  const { events, id } = question
  for (const [otherRunId, questions] of questionsOf(run.whole)) {
    const sameQuestion = otherRunId === run.id ? undefined : questions.find((candidate) => candidate.id === id)
    // a child run of a further attempt asks the same question again
    if (sameQuestion !== undefined && stateAt(run, sameQuestion, events[0]!) === "open")
      complain(`${id} was asked in ${run.id} while it was open in ${otherRunId}`, [events[0], sameQuestion.events[0]])
  }
  const unexpected = events.find(({ call, type }) => type === "question.asked" && call !== events[0]!.call)
  if (unexpected !== undefined) complain(`${id} belongs to two calls`, [events[0], unexpected])
  let previous: QuestionEvent | undefined
  for (const event of events) {
    if (event.type === "question.asked") checkAsked(run, id, event, previous, events, complain)
    else if (previous?.type !== "question.asked") complain(`${id} was closed, but was not open`, [previous, event])
    else if (event.type === "question.answered") checkAnswered(run, id, previous, event, complain)
    else checkWithdrawn(run, previous, event, complain)
    previous = event
  }
  for (const asked of events) if (asked.type === "question.asked") checkClosedWithAsker(run, question, asked, complain)
}

const checkAsked = (
  run: Run,
  id: string,
  asked: EventOf<"question.asked">,
  previous: QuestionEvent | undefined,
  events: ReadonlyArray<QuestionEvent>,
  complain: Complain
): void => {
  const call = run.index.call(asked.call)
  if (call === undefined) return
  const complainWithEvidence = (message: string, ...evidence: ReadonlyArray<Event | undefined>) =>
    complain(`${id} ${message}`, [...evidence, asked])
  const suffix = (asked.kind === "approval" ? /\?approval2?$/ : /\?\d+$/).exec(id)?.[0]
  if (suffix === undefined || !id.endsWith(`${asked.call}${suffix}`))
    complainWithEvidence(`does not name its call ${asked.call}`)
  // after a resume, a handler may ask something else under the same number
  const isSameQuestion = ({ prompt, schema }: typeof asked) =>
    prompt === asked.prompt && Equal.equals(schema, asked.schema)
  if (previous?.type === "question.asked" && (isSameQuestion(previous) || previous.attempt === asked.attempt))
    complainWithEvidence("was asked again while it was open", previous)
  const replied = events.findLast((other) => other.type === "question.answered" && isBefore(run, other, asked))
  const repliedTo = replied === undefined ? undefined : askedBefore(run, events, replied)
  if (repliedTo?.prompt === asked.prompt)
    complainWithEvidence("was asked again, but already had its reply", repliedTo, replied)
  const stop = call.stops.find(
    (stop) => isBefore(run, stop, asked) && (stopsWholeCall(run, stop) || stop.attempt === asked.attempt)
  )
  if (stop !== undefined) complainWithEvidence("was asked after the stop of its attempt", stop)
  if ((asked.attempt === 0) !== (asked.kind === "approval"))
    complainWithEvidence(`is of kind ${asked.kind}, but belongs to attempt ${asked.attempt}`)
  if (asked.kind === "approval") {
    const started = startsOf(call).find((event) => isBefore(run, event, asked))
    if (started !== undefined) complainWithEvidence("asks for approval of a call that has already started", started)
    return
  }
  const attempt = call.attempts.find(({ number }) => number === asked.attempt)
  const endEvent = attempt === undefined ? undefined : endEventOf(attempt)
  const isRunning = attempt?.started.some((event) => isBefore(run, event, asked)) === true
  if (!isRunning || (endEvent !== undefined && isBefore(run, endEvent, asked)))
    complainWithEvidence(`was asked by attempt ${asked.attempt}, which was not running`, attempt?.started[0], endEvent)
  if (hasSideEffects(attempt ?? call) && !marksCommits(attempt ?? call))
    complainWithEvidence("was asked by a tool that may have acted by then", attempt?.started[0])
}

const askedBefore = (
  run: Run,
  events: ReadonlyArray<QuestionEvent>,
  at: Event
): EventOf<"question.asked"> | undefined =>
  events.findLast(
    (event): event is EventOf<"question.asked"> => event.type === "question.asked" && isBefore(run, event, at)
  )

const checkAnswered = (
  run: Run,
  id: string,
  { expiresAt }: EventOf<"question.asked">,
  answered: EventOf<"question.answered">,
  complain: Complain
): void => {
  if (answered.reply !== "expired") return
  if (expiresAt === undefined) complain(`${id} expired, but has no time limit`, [answered])
  else if (answered.time + run.tolerance < expiresAt)
    complain(`${id} expired ${expiresAt - answered.time} ms before its time`, [answered])
}

const checkWithdrawn = (
  run: Run,
  asked: EventOf<"question.asked">,
  withdrawn: EventOf<"question.withdrawn">,
  complain: Complain
): void => {
  const { call, question, reason } = withdrawn
  if (reason === "") complain(`${question} was withdrawn without a reason`, [asked, withdrawn])
  const stops = run.index
    .call(call)
    ?.stops.filter(
      (stop) => isBefore(run, stop, withdrawn) && (stopsWholeCall(run, stop) || stop.attempt === asked.attempt)
    )
  if (stops !== undefined && stops.length > 0 && !stops.some((stop) => stop.reason === reason))
    complain(`${question} was withdrawn by a stop, but gives another reason: ${reason}`, [asked, ...stops, withdrawn])
}

/** A question must not stay open longer than the attempt that asked (unless it continues after a resume), nor longer than its call. */
const checkClosedWithAsker = (
  run: Run,
  question: QuestionTrace,
  asked: EventOf<"question.asked">,
  complain: Complain
): void => {
  const call = run.index.call(asked.call)
  const attempt = call?.attempts.find(({ number }) => number === asked.attempt)
  const staysOpen = attempt?.isSuspended === true || (call?.settled.length === 0 && wasCallerCutOff(run))
  const endEvent = attempt === undefined || staysOpen ? undefined : endEventOf(attempt)
  for (const end of [endEvent, call?.settled[0]]) {
    if (end === undefined || isBefore(run, end, asked) || stateAt(run, question, end) !== "open") continue
    complain(`${question.id} was still open after the call or attempt that asked had ended`, [asked, end])
    return
  }
}

/**
 * Omits attempts that a handover or a suspension stopped before they reached the tool. They need no approval, and the
 * call may still ask for one afterwards.
 */
const startsOf = ({ attempts }: CallTrace) =>
  attempts.flatMap((attempt) => (wasSuspendedBeforeTool(attempt) ? [] : attempt.started))

const approvalOf = (run: Run, call: CallTrace): QuestionTrace | undefined =>
  questionsOf(run.whole)
    .get(run.id)
    ?.findLast(({ events }) =>
      events.some((event) => event.type === "question.asked" && event.kind === "approval" && event.call === call.id)
    )

const checkApproval = (run: Run, call: CallTrace, complain: Complain): void => {
  const approval = approvalOf(run, call)
  if (approval === undefined) return
  for (const started of startsOf(call)) {
    const state = stateAt(run, approval, started)
    if (state !== "answered")
      complain(`${call.id} started, but its approval was ${state}`, [...approval.events, started])
  }
  const reply = approval.events.findLast((event) => event.type === "question.answered")
  const edits = call.events.flatMap((event) =>
    event.type === "question.answered" && event.editedParams !== undefined ? [event.editedParams] : []
  )
  if (reply !== undefined && call.report !== undefined && !Equal.equals(edits.at(-1), call.report.editedParams))
    complain(`the report of ${call.id} and the answer to its approval disagree about an edit`, approval.events)
  const [settled] = call.settled
  const state = settled === undefined ? undefined : stateAt(run, approval, settled)
  if (state === "denied" && settled!.outcome !== "Denied")
    complain(`${call.id} was denied, but its outcome is ${settled!.outcome}`, [...approval.events, settled])
}

const checkDenied = (call: CallTrace, complain: Complain): void => {
  const [settled] = call.settled
  if (settled?.outcome !== "Denied") return
  const isRefused = call.attempts.some(({ refused }) => refused.some(({ reason }) => reason === "denied"))
  const isDenied = call.events.some((event) => event.type === "question.answered" && event.reply !== "answer")
  const wasDeniedInChildRun =
    call.contract?.composite === true &&
    call.inside.some((event) => event.type === "call.settled" && event.outcome === "Denied")
  if (!isRefused && !isDenied && !wasDeniedInChildRun)
    complain(`${call.id} is Denied, but nobody denied anything`, [settled])
}

/** Waiting for a person must not count towards a timeout. */
const checkTimeouts = (run: Run, call: CallTrace, complain: Complain): void => {
  const ownQuestions = (questionsOf(run.whole).get(run.id) ?? []).filter(({ events }) => events[0]!.call === call.id)
  for (const stop of call.stops) {
    if (stop.source !== "timeout" || stopsWholeCall(run, stop)) continue
    const hasChildRun = call.inside.some(({ type }) => type === "fanout.opened")
    // after a resume, the attempt may not have reached its question yet
    const openQuestion = ownQuestions.find(
      (question) =>
        stateAt(run, question, stop) === "open" && askedBefore(run, question.events, stop)?.attempt === stop.attempt
    )
    if (openQuestion !== undefined && !hasChildRun)
      complain(`attempt ${stop.attempt} of ${call.id} timed out while it waited for ${openQuestion.id}`, [
        ...openQuestion.events,
        stop
      ])
  }
}

/** An effect that was committed before a suspension must not reach the gate again. The same holds for one in doubt that must not be repeated. */
const checkResumes = (run: Run, call: CallTrace, complain: Complain): void => {
  for (const resumed of run.index.resumes) {
    const nextAttempt = call.attempts.find(({ started }) => started.some((event) => isBefore(run, resumed, event)))
    if (nextAttempt === undefined) continue
    // a retry repeats the commits of the attempt that failed
    if (call.attempts.find(({ number }) => number === nextAttempt.number - 1)?.isSuspended !== true) continue
    for (const { events, key } of call.effects) {
      // includes what recovery has found out about an effect that was inside the gate
      const earlierEvents = events.filter((event) => isBefore(run, event, nextAttempt.started[0]!))
      const state = effectStateAfter(earlierEvents)
      // a probe confirms an effect, but only a repetition supplies its value
      const isProbed =
        earlierEvents[earlierEvents.findLastIndex(({ type }) => type === "effect.committed") - 1]?.type ===
        "effect.probed"
      // without a probe, recovery restates the earlier result of a repetition that was cut off
      const [intent, result] = earlierEvents.slice(-2)
      const isRestated =
        intent?.type === "effect.intended" && result !== undefined && wasResumedBetween(run, intent, result)
      const mayNeedRepetition = state === "unknown" || (state === "committed" && (isProbed || isRestated))
      const mustNotReachGate = mayNeedRepetition ? mustNotBeRepeated(nextAttempt) : state === "committed"
      const repeatedIntent = intentOf(nextAttempt, key)
      if (mustNotReachGate && repeatedIntent !== undefined)
        complain(`${key} was ${state} before the resume, but reached Commit.run again`, [
          ...earlierEvents,
          resumed,
          repeatedIntent
        ])
    }
  }
}

const mustNotBeRepeated = ({ contract }: AttemptTrace): boolean =>
  contract !== undefined && contract.effect !== "none" && contract.repeat === "never"

const intentOf = ({ asked }: AttemptTrace, key: string): Event | undefined =>
  asked.find((event) => event.type === "effect.intended" && event.key === key)

/** `openingOrResume` is the last opening or resume before the close. */
const checkClose = (run: Run, close: Close, openingOrResume: Event, complain: Complain): void => {
  const allQuestions = questionsWithinRun(run)
  const openQuestions = allQuestions.filter((question) => stateAt(run, question, close) === "open")
  if (close.report.status !== "suspended") {
    // a child run that was left behind closes later, together with its questions
    const belongsToOutlivingRun = ({ events }: QuestionTrace) => {
      const { id, index } = run.whole.runOf(events[0]!)!
      return id !== run.id && (index.closed === undefined || isBefore(run, close, index.closed))
    }
    const unclosed = openQuestions.find((question) => !belongsToOutlivingRun(question))
    if (unclosed !== undefined) complain(`the run closed while ${unclosed.id} was open`, [...unclosed.events, close])
  } else {
    if (openQuestions.length === 0 && !pausesBesideQuestion(run, close))
      complain("the run was suspended, but has no open question", [openingOrResume, close])
    for (const call of run.index.calls) checkSuspended(run, call, close, openingOrResume, openQuestions, complain)
  }
  // a child run leaves the list of questions to its outermost caller
  if (run.whole.insideRun(run.id).inside !== undefined) return
  for (const question of allQuestions) {
    const state = stateAt(run, question, close)
    const { events, id } = question
    const reported = close.report.questions.find((candidate) => candidate.id === id)
    if (state === "none") continue
    // if a child run never resumed, its question may be withdrawn only after the outer run has closed
    const isWithdrawnLater = reported?.state === "withdrawn" && events.at(-1)!.type === "question.withdrawn"
    if (reported?.state !== state && !(isWithdrawnLater && wasCallerCutOff(run.whole.runOf(events[0]!)!)))
      complain(`${id} is ${state}, but the report says ${reported?.state ?? "nothing"}`, [...events, close])
    const reply = events.findLast((event) => event.type === "question.answered" && isBefore(run, event, close))
    const answeredBy =
      reply?.type === "question.answered" && state !== "withdrawn" && state !== "open" ? reply.by : undefined
    if (reported !== undefined && reported.by !== answeredBy)
      complain(`${id} was answered by ${answeredBy ?? "nobody"}, but the report says ${reported.by ?? "nobody"}`, [
        reply,
        close
      ])
  }
  const unexpected = close.report.questions.find(({ id }) => !allQuestions.some((candidate) => candidate.id === id))
  if (unexpected !== undefined) complain(`the report lists ${unexpected.id}, which nobody asked`, [close])
}

/** A run whose handlers only pause is suspended with the run that asked. The journal does not show pauses. */
const pausesBesideQuestion = (run: Run, close: Close): boolean =>
  run.index.calls.some(({ attempts }) => attempts.some(({ isSuspended }) => isSuspended)) &&
  [...questionsOf(run.whole).values()].flat().some((question) => stateAt(run, question, close) === "open")

/** All questions of a run and its child runs. A question that was asked again appears once. */
const questionsWithinRun = (run: Run): ReadonlyArray<QuestionTrace> => {
  const byId = new Map<string, ReadonlyArray<QuestionEvent>>()
  for (const [id, questions] of questionsOf(run.whole)) {
    if (!run.whole.isWithin(id, run.id)) continue
    for (const { events, id } of questions) byId.set(id, [...(byId.get(id) ?? []), ...events])
  }
  return [...byId].map(([id, events]) => ({
    id,
    events: [...events].sort((a, b) => run.whole.place(a) - run.whole.place(b))
  }))
}

/** A call that has not ended must list the questions for which it or its child runs wait. */
const checkSuspended = (
  run: Run,
  call: CallTrace,
  close: Close,
  openingOrResume: Event,
  openQuestions: ReadonlyArray<QuestionTrace>,
  complain: Complain
): void => {
  const suspendEvents = call.events.filter(
    (event): event is EventOf<"call.suspended"> =>
      event.type === "call.suspended" && isBefore(run, openingOrResume, event) && isBefore(run, event, close)
  )
  const hasSettled = call.settled.some((event) => isBefore(run, event, close))
  if (suspendEvents.length !== (hasSettled ? 0 : 1))
    return complain(
      `${call.id} ${hasSettled ? "has settled" : "waits"}, but was suspended ${suspendEvents.length} times`,
      [...suspendEvents, ...call.settled, close]
    )
  if (hasSettled) return
  const awaitedIds = openQuestions.filter(({ events }) => belongsToCall(run, call, events[0]!)).map(({ id }) => id)
  const listedIds = suspendEvents[0]!.questions
  if (listedIds.length !== awaitedIds.length || awaitedIds.some((id) => !listedIds.includes(id)))
    complain(`${call.id} waits for ${formatIds(awaitedIds)}, but call.suspended lists ${formatIds(listedIds)}`, [
      suspendEvents[0],
      close
    ])
}

const formatIds = (ids: ReadonlyArray<string>): string => (ids.length === 0 ? "nothing" : ids.join(", "))

const belongsToCall = (run: Run, { id }: CallTrace, event: Event & { readonly call: string }): boolean => {
  for (let at: { readonly run: string; readonly call: string } | undefined = event; at !== undefined;) {
    if (run.whole.idOf(at.run) === run.id) return at.call === id
    at = run.whole.insideRun(run.whole.idOf(at.run)).inside
  }
  return false
}
