/**
 * The list of sessions, and the story of one.
 */
import { chatOf } from "@toolscope/core/internal/shared/chats"
import { isStopMark, readRecords } from "@toolscope/core/internal/shared/inbox"
import { pastRoundPrefixOf, withoutRound } from "@toolscope/core/internal/shared/rounds"
import type { SqlLog } from "@toolscope/durable"
import {
  type Call,
  callsIn,
  costText,
  type Content,
  headOf,
  isOpen,
  lineOf,
  type Markup,
  markup,
  pill,
  plain,
  rowsOf,
  statusOfEntry,
  stepsOf,
  timeOf,
  type View,
  inOperatorWords
} from "@toolscope/trace/internal/shared/story"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import { capitalize } from "effect/String"
import { describeQueue, type JobWait, stoppedStatus, waitStatuses } from "../sessions/jobWaits.ts"
import { cursorOf, placeOf } from "../sessions/sessionList.ts"
import { isPastRound, states, type Told } from "../sessions/stories.ts"
import { identityLinkIn } from "./identityView.ts"
import { dueOf, jobFactsOf, jobFormsOf, programRowsOf, stopForm, stopRowOf, waitOf } from "./jobView.ts"
import { ago, linkTo, orProblem, Problem, type Query, search, select, type Visit } from "./parts.ts"
import { queuedRowsOf } from "./queuedJobs.ts"
import { childrenOf } from "./relatives.ts"
import { stopFormIn } from "./stopCall.ts"

export const linksIn = ({ all, session }: Query): NonNullable<View["links"]> => ({
  call: ({ id }) => linkTo({ session, all, call: id }),
  entry: ({ id }) => linkTo({ entry: id }),
  all: all === undefined ? linkTo({ session, all: "1" }) : undefined
})

const maxOpen = 10

/** The job of a `Program` has no session before its first run. */
const unbegunView = Effect.fnUntraced(function* ({ readOnly, stories }: Visit, id: string) {
  const program = yield* stories.program(id)
  if (program === undefined) return markup`<main class="page"><p class="empty">The log has no such session.</p></main>`
  const mark = (yield* stories.log.mail(id)).find(isStopMark)
  const isStopped = mark !== undefined
  const stop = mark && (yield* readRecords(stories.log, id)).get("stopped", "job")
  const wait = describeQueue(program.queuedBehind ?? [])
  return markup`
    <main id="session" class="page">
      <h1><span class="text">${id}</span> ${pill(isStopped ? stoppedStatus : waitStatuses.queue)}</h1>
      ${!isStopped && waitOf(wait, true)}${rowsOf([...programRowsOf(program), stopRowOf(stop ?? (mark?.at === undefined ? undefined : { at: mark.at }))])}${!readOnly && !isStopped && (yield* stopForm(stories, id))}
    </main>`
})

/** Leads from a job to its past rounds, and back. People count the rounds from 1. */
const roundOf = ({ earlierRounds, id }: Told): Content => {
  const job = withoutRound(id)
  if (job !== id) return markup`round ${earlierRounds + 1} of <a href="${linkTo({ session: job })}">${job}</a>`
  const pastRounds = linkTo({ view: "sessions", id: pastRoundPrefixOf(id) })
  return earlierRounds > 0 && markup`round ${earlierRounds + 1}, see its <a href="${pastRounds}">past rounds</a>`
}

export const sessionView = (visit: Visit): Effect.Effect<Markup, Problem> =>
  Effect.gen(function* () {
    const { query, readOnly, stories } = visit
    const told = yield* stories.find(query["session"]!)
    if (told === undefined) return yield* unbegunView(visit, query["session"]!)
    const { background, entries, id, owner, startedAt, status, story } = told
    const open = entries.filter(isOpen).slice(0, maxOpen)
    const link = (session: string) => markup`<a href="${linkTo({ session })}">${session}</a> `
    const chat = chatOf(id) !== id && ["a background call of ", link(chatOf(id))]
    const toIdentity = identityLinkIn(told.claiming)
    const toStop = readOnly ? undefined : stopFormIn(told)
    const actions: View["actions"] = (call) => [toStop?.(call), toIdentity(call)]
    return markup`
      <main id="session" class="page">
        ${headOf(story, status, owner && `belongs to ${owner}`, ["began ", timeOf(startedAt)], chat, roundOf(told))}
        ${jobFactsOf(told, yield* childrenOf(visit, told))}
        <p class="open">${open.map(
          (entry) =>
            markup`<a href="${linkTo({ entry: entry.id })}">${entry.tool}: ${statusOfEntry(entry).words.toLowerCase()}</a>`
        )}</p>
        ${!readOnly && (yield* jobFormsOf(stories, told))}
        ${stepsOf(story.steps, { focus: query["call"], links: linksIn(query), actions })}
        ${background.length > 0 && markup`<h2>Background calls</h2>${background.map(link)}`}
      </main>`
  }).pipe(orProblem)

const outcomes = ["Succeeded", "Failed", "Cancelled", "Unknown", "Skipped", "Denied", "Suspended"]

const filtersOf = (query: Query): Markup => markup`
  <form id="session-filters" class="filters" role="search">
    <input type="hidden" name="view" value="sessions">
    ${search(query, "id", "Session id")}${search(query, "owner", "Owner")}${search(query, "tool", "Tool")}
    ${select(
      query,
      "state",
      "Any state",
      Object.entries({ ...states, ...waitStatuses }).map(([state, { words }]) => [state, words])
    )}
    ${select(
      query,
      "outcome",
      "Any outcome",
      outcomes.map((outcome) => [
        outcome,
        outcome === "Unknown" ? "A call may have happened" : `A call is ${outcome.toLowerCase()}`
      ])
    )}
    <div><label>Last active from <input type="date" name="from" value="${query["from"]}"></label> <label>to <input type="date" name="to" value="${query["to"]}"></label></div>
  </form>`

/** A write that has failed with a 504 may have happened too, although its outcome is `Failed`. */
const mayHaveHappened = ({ entries, status }: Call): boolean =>
  /may have happened/i.test(status.words) ||
  entries.some(({ closed, kind }) => kind === "doubt" && closed === undefined)

const hasOutcome = (call: Call, outcome: string | undefined): boolean =>
  outcome === "Unknown" ? mayHaveHappened(call) : (outcome ?? call.lane.outcome) === call.lane.outcome

/** "Waiting" stands for every kind of wait. A chat has no `job`, so only its entries say that it waits for an answer. */
const isInState = ({ entries, job, state }: Told, wanted: string): boolean => {
  const asksPerson = entries.some((entry) => entry.question !== undefined && isOpen(entry))
  if (asksPerson && (wanted === "answer" || wanted === "suspended")) return true
  return job?.wait === undefined ? wanted === state : wanted === job.wait.for || wanted === "suspended"
}

const matches = (wanted: string | undefined, name: string | undefined): boolean =>
  wanted === undefined || wanted.toLowerCase() === name?.toLowerCase()

/** A digest matches only one spelling, so try the usual ones. */
const listSpellings = (name: string): ReadonlyArray<string> => [
  name,
  name.toLowerCase(),
  name.toUpperCase(),
  capitalize(name.toLowerCase())
]

const passes = ({ outcome, owner, state, tool }: Query, told: Told): boolean =>
  (matches(owner, told.owner) || listSpellings(owner!).some(told.isOwnedBy)) &&
  (state === undefined || isInState(told, state)) &&
  ((tool ?? outcome) === undefined ||
    callsIn(told.story.steps).some((call) => matches(tool, call.tool) && hasOutcome(call, outcome)))

const briefOf = ({ due, jobs = [], why }: JobWait): Content =>
  why === "" && due !== undefined ? dueOf(due) : plain(`${inOperatorWords(why)} ${jobs.join(", ")}`, 200)

const rowOf = ({ id, job, owner, program, status, story, updatedAt }: Told): Markup => {
  const [first] = story.steps.flatMap((step) => (step.kind === "said" ? [step.text] : []))
  const tools = [...new Set(callsIn(story.steps).map(({ tool }) => tool))].join(", ")
  const facts = [program?.program ?? "", owner ?? "", tools, costText(story.cost)].filter((fact) => fact !== "")
  return markup`
    <li><a class="row" href="${linkTo({ session: id })}">
      <span class="line"><b>${plain(id, 100)}</b>${pill(status)}</span>
      <span class="brief">${plain(program === undefined ? (first ?? "") : lineOf(program.input), 200)}</span>
      ${job?.wait !== undefined && markup`<span class="brief">${briefOf(job.wait)}</span>`}
      <span class="meta">${ago(updatedAt)}${facts.map((fact) => ` · ${plain(fact, 120)}`)}</span>
    </a></li>`
}

const pageSize = 25
/** Most filters need a replay of each session, so one request looks at so many at most, and for so many milliseconds. */
const [maxSessions, maxMillis] = [2_000, 2_000]

/** The beginning of the day that comes so many `days` after the one in `text`. */
const dayOf = (
  text: string | undefined,
  days: number,
  timeZone: string
): Effect.Effect<number | undefined, Problem> => {
  if (text === undefined) return Effect.undefined
  const day = DateTime.makeZoned(text, { timeZone, adjustForTimeZone: true })
  return day._tag === "None"
    ? new Problem({ status: 400, message: `${text} is no date: write it as 2026-12-31.` })
    : Effect.succeed(DateTime.toEpochMillis(DateTime.add(day.value, { days })))
}

/** One job may have thousands of past rounds. So they appear only in a search for them, or for their calls. */
const wantsPastRounds = ({ id = "", outcome, tool }: Query): boolean =>
  id.includes(pastRoundPrefixOf("")) || (outcome ?? tool) !== undefined

/** A job that has not begun has no calls, and no time at which it was active. */
const wantsUnbegunJobs = ({ after, from, outcome, state, to, tool }: Query): boolean =>
  (state === "queue" || state === "suspended") && (after ?? from ?? outcome ?? to ?? tool) === undefined

export const sessionsView = (visit: Visit): Effect.Effect<Markup, Problem> =>
  Effect.gen(function* () {
    const { query, stories, timeZone } = visit
    const { id, outcome, owner, state, tool } = query
    const after = yield* Effect.mapError(
      placeOf(query["after"]),
      ({ message }) => new Problem({ status: 400, message })
    )
    // without a filter, we skip only past rounds
    const limit = (id ?? outcome ?? owner ?? state ?? tool) === undefined ? 10 * pageSize : maxSessions
    const [since, before] = [yield* dayOf(query["from"], 0, timeZone), yield* dayOf(query["to"], 1, timeZone)]
    const sessions = yield* stories.log.page({ after, before, limit, since })
    // A session with exactly this id comes first, however old it is.
    const exact = id === undefined || after !== undefined ? [] : yield* stories.log.page({ before, id, since })
    const [found, until] = [[] as Array<Told>, Date.now() + maxMillis]
    let last: SqlLog.StoredSession | undefined
    const addIfItPasses = Effect.fnUntraced(function* (session: SqlLog.StoredSession) {
      // a chat of another user needs no replay
      if (owner !== undefined && !matches(owner, (yield* stories.control(session.id)).owner ?? owner)) return
      const told = yield* stories.tell(session)
      if (passes(query, told)) found.push(told)
    })
    yield* Effect.forEach(exact, addIfItPasses)
    for (const session of sessions) {
      if (found.length === pageSize || (last !== undefined && Date.now() > until)) break
      last = session
      if (isPastRound(session.id) && !wantsPastRounds(query)) continue
      if (session.id !== id && session.id.toLowerCase().includes(id?.toLowerCase() ?? "")) yield* addIfItPasses(session)
    }
    const next = last !== undefined && (last !== sessions.at(-1) || sessions.length === limit) ? last : undefined
    const older =
      next &&
      markup`<a class="more" href="${linkTo({ ...query, after: cursorOf(next) })}">Sessions before ${timeOf(next.updatedAt)}</a>`
    const queued = wantsUnbegunJobs(query) ? yield* queuedRowsOf(visit) : []
    const isUnbegun =
      queued.length === 0 &&
      id !== undefined &&
      (yield* stories.log.page({ id })).length === 0 &&
      (yield* stories.program(id))
    return markup`
      <main id="sessions" class="page">
        ${filtersOf(query)}
        ${isUnbegun && markup`<p class="text">The job <a href="${linkTo({ session: id })}">${plain(id, 100)}</a> has not begun.</p>`}
        <ol class="rows" aria-label="Sessions, newest first">${queued}${found.map(rowOf)}</ol>
        ${found.length + queued.length === 0 && !isUnbegun && markup`<p class="empty">No session matches${next !== undefined && " so far"}.</p>`}${older}
      </main>`
  }).pipe(orProblem)
