/**
 * The law about questions: who may ask, how a question is closed, and that suspending and resuming a run loses and repeats nothing.
 */
import * as Equal from "effect/Equal"
import { endsCall } from "./above.ts"
import { stateAfter } from "./fates.ts"
import { type Complain, law } from "./law.ts"
import {
  acts,
  type AttemptTrace,
  beganBefore,
  type CallTrace,
  type Event,
  marks,
  type Of,
  overOf,
  type Run,
  wasCutOff,
  wasPutOff,
  wasResumed
} from "./runIndex.ts"
import type { Whole } from "./whole.ts"

type QuestionEvent = Of<"question.asked" | "question.answered" | "question.withdrawn">
type Close = Of<"fanout.closed">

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
    for (const close of closes) checkClose(run, close, beganBefore(run, close), complain)
  }
)

const isBefore = (run: Run, a: Event, b: Event): boolean => run.whole.place(a) < run.whole.place(b)

const known = new WeakMap<Whole, ReadonlyMap<string, ReadonlyArray<QuestionTrace>>>()

/** All questions, by the id of their run. */
const questionsOf = (whole: Whole): ReadonlyMap<string, ReadonlyArray<QuestionTrace>> => {
  let all = known.get(whole)
  if (all === undefined) {
    const byRun = new Map<string, Map<string, Array<QuestionEvent>>>()
    const asked = new Map<string, Event>()
    for (const event of whole.events) {
      if (event.type !== "question.asked" && event.type !== "question.answered" && event.type !== "question.withdrawn")
        continue
      // if the child run that asked does not run, its caller withdraws the question
      const run = whole.idOf((event.type === "question.asked" ? event : (asked.get(event.question) ?? event)).run)
      if (event.type === "question.asked") asked.set(event.question, event)
      const mine = byRun.get(run) ?? new Map<string, Array<QuestionEvent>>()
      byRun.set(run, mine)
      mine.set(event.question, [...(mine.get(event.question) ?? []), event])
    }
    all = new Map([...byRun].map(([run, mine]) => [run, [...mine].map(([id, events]) => ({ id, events }))]))
    known.set(whole, all)
  }
  return all
}

/** The state of the question just before an event. */
const stateAt = (run: Run, { events }: QuestionTrace, at: Event): "none" | "open" | Closed => {
  const last = events.findLast((event) => isBefore(run, event, at))
  if (last === undefined) return "none"
  return last.type === "question.asked" ? "open" : closedAs(last)
}

type Closed = "answered" | "denied" | "expired" | "withdrawn"

const closedAs = (event: Of<"question.answered" | "question.withdrawn">): Closed =>
  event.type === "question.withdrawn" ? "withdrawn" : event.reply === "answer" ? "answered" : event.reply

const checkQuestion = (run: Run, question: QuestionTrace, complain: Complain): void => {
  const { events, id } = question
  for (const [other, questions] of questionsOf(run.whole)) {
    const same = other === run.id ? undefined : questions.find((one) => one.id === id)
    // a child run of a further attempt asks the same question again
    if (same !== undefined && stateAt(run, same, events[0]!) === "open")
      complain(`${id} was asked in ${run.id} while it was open in ${other}`, [events[0], same.events[0]])
  }
  const strange = events.find(({ call, type }) => type === "question.asked" && call !== events[0]!.call)
  if (strange !== undefined) complain(`${id} belongs to two calls`, [events[0], strange])
  let before: QuestionEvent | undefined
  for (const event of events) {
    if (event.type === "question.asked") checkAsked(run, id, event, before, events, complain)
    else if (before?.type !== "question.asked") complain(`${id} was closed, but was not open`, [before, event])
    else if (event.type === "question.answered") checkAnswered(run, id, before, event, complain)
    else checkWithdrawn(run, before, event, complain)
    before = event
  }
  for (const asked of events) if (asked.type === "question.asked") checkAsker(run, question, asked, complain)
}

const checkAsked = (
  run: Run,
  id: string,
  asked: Of<"question.asked">,
  before: QuestionEvent | undefined,
  events: ReadonlyArray<QuestionEvent>,
  complain: Complain
): void => {
  const call = run.index.call(asked.call)
  if (call === undefined) return
  const say = (message: string, ...more: ReadonlyArray<Event | undefined>) =>
    complain(`${id} ${message}`, [...more, asked])
  const suffix = (asked.kind === "approval" ? /\?approval2?$/ : /\?\d+$/).exec(id)?.[0]
  if (suffix === undefined || !id.endsWith(`${asked.call}${suffix}`)) say(`does not name its call ${asked.call}`)
  // after a resume, a handler may ask something else under the same number
  const isSame = ({ prompt, schema }: typeof asked) => prompt === asked.prompt && Equal.equals(schema, asked.schema)
  if (before?.type === "question.asked" && (isSame(before) || before.attempt === asked.attempt))
    say("was asked again while it was open", before)
  const replied = events.findLast((other) => other.type === "question.answered" && isBefore(run, other, asked))
  const repliedTo = replied === undefined ? undefined : askedBefore(run, events, replied)
  if (repliedTo?.prompt === asked.prompt) say("was asked again, but already had its reply", repliedTo, replied)
  const stop = call.stops.find(
    (stop) => isBefore(run, stop, asked) && (endsCall(run, stop) || stop.attempt === asked.attempt)
  )
  if (stop !== undefined) say("was asked after the stop of its attempt", stop)
  if ((asked.attempt === 0) !== (asked.kind === "approval"))
    say(`is of kind ${asked.kind}, but belongs to attempt ${asked.attempt}`)
  if (asked.kind === "approval") {
    const started = startsOf(call).find((event) => isBefore(run, event, asked))
    if (started !== undefined) say("asks for approval of a call that has already started", started)
    return
  }
  const attempt = call.attempts.find(({ number }) => number === asked.attempt)
  const over = attempt === undefined ? undefined : overOf(attempt)
  const isRunning = attempt?.started.some((event) => isBefore(run, event, asked)) === true
  if (!isRunning || (over !== undefined && isBefore(run, over, asked)))
    say(`was asked by attempt ${asked.attempt}, which was not running`, attempt?.started[0], over)
  if (acts(attempt ?? call) && !marks(attempt ?? call))
    say("was asked by a tool that may have acted by then", attempt?.started[0])
}

const askedBefore = (run: Run, events: ReadonlyArray<QuestionEvent>, at: Event): Of<"question.asked"> | undefined =>
  events.findLast((event): event is Of<"question.asked"> => event.type === "question.asked" && isBefore(run, event, at))

const checkAnswered = (
  run: Run,
  id: string,
  { expiresAt }: Of<"question.asked">,
  answered: Of<"question.answered">,
  complain: Complain
): void => {
  if (answered.reply !== "expired") return
  if (expiresAt === undefined) complain(`${id} expired, but has no time limit`, [answered])
  else if (answered.time + run.tolerance < expiresAt)
    complain(`${id} expired ${expiresAt - answered.time} ms before its time`, [answered])
}

const checkWithdrawn = (
  run: Run,
  asked: Of<"question.asked">,
  withdrawn: Of<"question.withdrawn">,
  complain: Complain
): void => {
  const { call, question, reason } = withdrawn
  if (reason === "") complain(`${question} was withdrawn without a reason`, [asked, withdrawn])
  const stops = run.index
    .call(call)
    ?.stops.filter((stop) => isBefore(run, stop, withdrawn) && (endsCall(run, stop) || stop.attempt === asked.attempt))
  if (stops !== undefined && stops.length > 0 && !stops.some((stop) => stop.reason === reason))
    complain(`${question} was withdrawn by a stop, but gives another reason: ${reason}`, [asked, ...stops, withdrawn])
}

/** A question must not stay open longer than the attempt that asked (unless it continues after a resume), nor longer than its call. */
const checkAsker = (run: Run, question: QuestionTrace, asked: Of<"question.asked">, complain: Complain): void => {
  const call = run.index.call(asked.call)
  const attempt = call?.attempts.find(({ number }) => number === asked.attempt)
  const staysOpen = attempt?.isSuspended === true || (call?.settled.length === 0 && wasCutOff(run))
  const over = attempt === undefined || staysOpen ? undefined : overOf(attempt)
  for (const end of [over, call?.settled[0]]) {
    if (end === undefined || isBefore(run, end, asked) || stateAt(run, question, end) !== "open") continue
    complain(`${question.id} was still open after the call or attempt that asked had ended`, [asked, end])
    return
  }
}

/**
 * Omits attempts that a handover or a suspension stopped before they reached the tool. They need no approval, and the
 * call may still ask for one afterwards.
 */
const startsOf = ({ attempts }: CallTrace) => attempts.flatMap((attempt) => (wasPutOff(attempt) ? [] : attempt.started))

const approvalOf = (run: Run, call: CallTrace): QuestionTrace | undefined =>
  questionsOf(run.whole)
    .get(run.id)
    ?.findLast(({ events }) =>
      events.some((e) => e.type === "question.asked" && e.kind === "approval" && e.call === call.id)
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
  const isPassedOn =
    call.contract?.composite === true &&
    call.inside.some((event) => event.type === "call.settled" && event.outcome === "Denied")
  if (!isRefused && !isDenied && !isPassedOn) complain(`${call.id} is Denied, but nobody denied anything`, [settled])
}

/** Waiting for a person must not count towards a timeout. */
const checkTimeouts = (run: Run, call: CallTrace, complain: Complain): void => {
  const mine = (questionsOf(run.whole).get(run.id) ?? []).filter(({ events }) => events[0]!.call === call.id)
  for (const stop of call.stops) {
    if (stop.source !== "timeout" || endsCall(run, stop)) continue
    const isInside = call.inside.some(({ type }) => type === "fanout.opened")
    // after a resume, the attempt may not have reached its question yet
    const open = mine.find(
      (question) =>
        stateAt(run, question, stop) === "open" && askedBefore(run, question.events, stop)?.attempt === stop.attempt
    )
    if (open !== undefined && !isInside)
      complain(`attempt ${stop.attempt} of ${call.id} timed out while it waited for ${open.id}`, [...open.events, stop])
  }
}

/** An effect that was committed before a suspension must not reach the gate again. The same holds for one in doubt that must not be repeated. */
const checkResumes = (run: Run, call: CallTrace, complain: Complain): void => {
  for (const resumed of run.index.resumes) {
    const next = call.attempts.find(({ started }) => started.some((event) => isBefore(run, resumed, event)))
    if (next === undefined) continue
    // a retry repeats the commits of the attempt that failed
    if (call.attempts.find(({ number }) => number === next.number - 1)?.isSuspended !== true) continue
    for (const { events, key } of call.effects) {
      // includes what recovery has found out about an effect that was inside the gate
      const before = events.filter((event) => isBefore(run, event, next.started[0]!))
      const state = stateAfter(before)
      // a probe confirms an effect, but only a repetition supplies its value
      const isProbed =
        before[before.findLastIndex(({ type }) => type === "effect.committed") - 1]?.type === "effect.probed"
      // without a probe, recovery restates the earlier result of a repetition that was cut off
      const [intent, result] = before.slice(-2)
      const isRestated = intent?.type === "effect.intended" && result !== undefined && wasResumed(run, intent, result)
      const isOpen = state === "unknown" || (state === "committed" && (isProbed || isRestated))
      const isDone = isOpen ? mustNotBeRepeated(next) : state === "committed"
      const again = intentOf(next, key)
      if (isDone && again !== undefined)
        complain(`${key} was ${state} before the resume, but reached the gate again`, [...before, resumed, again])
    }
  }
}

const mustNotBeRepeated = ({ contract }: AttemptTrace): boolean =>
  contract !== undefined && contract.effect !== "none" && contract.repeat === "never"

const intentOf = ({ asked }: AttemptTrace, key: string): Event | undefined =>
  asked.find((event) => event.type === "effect.intended" && event.key === key)

/** `began` is the last opening or resume before the close. */
const checkClose = (run: Run, close: Close, began: Event, complain: Complain): void => {
  const within = withinRun(run)
  const open = within.filter((question) => stateAt(run, question, close) === "open")
  if (close.report.status !== "suspended") {
    // a child run that was left behind closes later, together with its questions
    const isLeft = ({ events }: QuestionTrace) => {
      const { id, index } = run.whole.runOf(events[0]!)!
      return id !== run.id && (index.closed === undefined || isBefore(run, close, index.closed))
    }
    const left = open.find((question) => !isLeft(question))
    if (left !== undefined) complain(`the run closed while ${left.id} was open`, [...left.events, close])
  } else {
    if (open.length === 0 && !pausesBesideQuestion(run, close))
      complain("the run was suspended, but has no open question", [began, close])
    for (const call of run.index.calls) checkSuspended(run, call, close, began, open, complain)
  }
  // a child run leaves the list of questions to its outermost caller
  if (run.whole.insideRun(run.id).inside !== undefined) return
  for (const question of within) {
    const state = stateAt(run, question, close)
    const { events, id } = question
    const reported = close.report.questions.find((one) => one.id === id)
    if (state === "none") continue
    // if a child run never resumed, its question may be withdrawn only after the outer run has closed
    const isGone = reported?.state === "withdrawn" && events.at(-1)!.type === "question.withdrawn"
    if (reported?.state !== state && !(isGone && wasCutOff(run.whole.runOf(events[0]!)!)))
      complain(`${id} is ${state}, but the report says ${reported?.state ?? "nothing"}`, [...events, close])
    const reply = events.findLast((event) => event.type === "question.answered" && isBefore(run, event, close))
    const by = reply?.type === "question.answered" && state !== "withdrawn" && state !== "open" ? reply.by : undefined
    if (reported !== undefined && reported.by !== by)
      complain(`${id} was answered by ${by ?? "nobody"}, but the report says ${reported.by ?? "nobody"}`, [
        reply,
        close
      ])
  }
  const strange = close.report.questions.find(({ id }) => !within.some((one) => one.id === id))
  if (strange !== undefined) complain(`the report lists ${strange.id}, which nobody asked`, [close])
}

/** A run whose handlers only pause is suspended with the run that asked. The journal does not show pauses. */
const pausesBesideQuestion = (run: Run, close: Close): boolean =>
  run.index.calls.some(({ attempts }) => attempts.some(({ isSuspended }) => isSuspended)) &&
  [...questionsOf(run.whole).values()].flat().some((question) => stateAt(run, question, close) === "open")

/** All questions of a run and its child runs. A question that was asked again appears once. */
const withinRun = (run: Run): ReadonlyArray<QuestionTrace> => {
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
  began: Event,
  open: ReadonlyArray<QuestionTrace>,
  complain: Complain
): void => {
  const said = call.events.filter(
    (event): event is Of<"call.suspended"> =>
      event.type === "call.suspended" && isBefore(run, began, event) && isBefore(run, event, close)
  )
  const isOver = call.settled.some((event) => isBefore(run, event, close))
  if (said.length !== (isOver ? 0 : 1))
    return complain(`${call.id} ${isOver ? "has settled" : "waits"}, but was suspended ${said.length} times`, [
      ...said,
      ...call.settled,
      close
    ])
  if (isOver) return
  const mine = open.filter(({ events }) => isOf(run, call, events[0]!)).map(({ id }) => id)
  const listed = said[0]!.questions
  if (listed.length !== mine.length || mine.some((id) => !listed.includes(id)))
    complain(`${call.id} waits for ${list(mine)}, but call.suspended lists ${list(listed)}`, [said[0], close])
}

const list = (ids: ReadonlyArray<string>): string => (ids.length === 0 ? "nothing" : ids.join(", "))

const isOf = (run: Run, { id }: CallTrace, event: Event & { readonly call: string }): boolean => {
  for (let at: { readonly run: string; readonly call: string } | undefined = event; at !== undefined;) {
    if (run.whole.idOf(at.run) === run.id) return at.call === id
    at = run.whole.insideRun(run.whole.idOf(at.run)).inside
  }
  return false
}
