/**
 * Makes the ticks of a session from a snapshot, or from the state of an agent.
 */
import { type RunEvents, Places, type Tick } from "@toolscope/core/internal/shared/storedRuns"
import * as Arr from "effect/Array"
import type { Json } from "effect/Schema"
import { findAges } from "./ages.ts"
import { EventWriter } from "./events.ts"
import { type AgentState, damaged, type Message, type Snapshot } from "./format.ts"
import { namesOf, openingOf, type Placement } from "./opening.ts"

interface AgedRunEvents {
  readonly runEvents: RunEvents
  readonly age: number
}

/** `after` lists the results that the job has received before it asks for this run. Without it, no replay waits for the run. */
const agedEventsOf = (
  snapshot: Snapshot,
  placement: Placement,
  after?: ReadonlyArray<string>
): ReadonlyArray<AgedRunEvents> => {
  const opening = openingOf(snapshot, placement)
  const writer = new EventWriter(snapshot, opening).write()
  const ages = findAges(writer, snapshot)
  const budgetSince = snapshot.settings.budget && ages.at(-1)! - (snapshot.fanout.used["wallClock"] ?? 0)
  const opened = { ...opening, settings: { ...opening.settings, budgetSince } } as unknown as Json
  return writer.eventsByTick.map(({ runEvents }, i) => ({
    runEvents: i === 0 ? { ...runEvents, opened, ...(after && { turn: { of: "", after } }) } : runEvents,
    age: ages[i]!
  }))
}

/** The snapshot of a run whose one read has returned `json`. */
const finishedRead = (like: Snapshot, runId: string, plan: { call: string; params: Json }, json: unknown): Snapshot => {
  const { concurrency, drain, undo } = like.settings
  const call = {
    ...{ id: "/", attempts: 1, retries: 0, approved: false, leftBehind: false },
    state: "settled",
    hasNoSecrets: true,
    ...{ late: [], effects: [], replies: [], open: [], nested: [] },
    contract: { asserted: "operator", effect: "none", ...(plan.call === "model" && { openWorld: true }) },
    end: { end: "success", json: json as Json }
  } as const
  const steps = [[{ type: "ended", node: 0, result: "success", acted: "no" }]] as const
  const fanout = { plan, calls: [call], steps, deadlines: [], used: {} }
  return { ...like, runId, settings: { concurrency, drain, undo }, questions: [], fanout }
}

const toTicks = (snapshot: Snapshot, agedEvents: ReadonlyArray<AgedRunEvents>): ReadonlyArray<Tick> =>
  [...Map.groupBy(agedEvents, ({ age }) => age)].map(([age, sameAge], seq) => ({
    seq,
    time: snapshot.takenAt,
    age,
    parts: sameAge.map(({ runEvents }) => runEvents),
    ...(seq === 0 && { salt: "", rules: namesOf(snapshot).rules, isUnowned: true })
  }))

/** The places that a job gives to its first requests. */
const placesOf = ({ snapshot: id }: Snapshot): Places => new Places({ id } as never)

export const ticksOfFanout = (snapshot: Snapshot): ReadonlyArray<Tick> => {
  const { place } = placesOf(snapshot).allocateRun(undefined)
  return toTicks(snapshot, agedEventsOf(snapshot, { place }, []))
}

/** The conversation before the response whose calls wait. */
export const promptOf = ({ history: { content } }: AgentState): ReadonlyArray<Message> => {
  const responseIndex = content.findLastIndex(({ role }) => role === "assistant")
  if (responseIndex === -1) throw damaged("its history has no response of the model")
  return content.slice(0, responseIndex)
}

/** A job stores these texts of its prompt, to refuse another prompt. */
const listPromptTexts = (prompt: ReadonlyArray<Message>): ReadonlyArray<unknown> =>
  prompt.flatMap(({ content, role }) => {
    if (role === "system") return []
    if (typeof content === "string") return [content]
    return content.map(({ text, type }) => (type === "text" ? text : type))
  })

/** The words for an invalid call, which a replay refuses again by itself. */
const invalidCallWords =
  /there is no tool named|invalid parameters|invalid plan|the arguments (are not JSON|end too early)/

/** The response whose calls wait. A replay would run a valid call that the agent had refused, so that one gets its result here. */
const lastResponseOf = (state: AgentState): object => {
  const { asked, history, input, output, refused, rules } = state
  const results = refused.flatMap(({ id, told }) => {
    if (invalidCallWords.test(JSON.stringify(told["message"]))) return []
    const name = asked.find((call) => call.id === id)?.name
    if (name === undefined) throw damaged(`the model has made no call ${id}`)
    return [{ type: "tool-result", id, name, isFailure: true, result: told, providerExecuted: false, options: {} }]
  })
  const response = history.content.slice(promptOf(state).length)
  return {
    text: "",
    calls: asked.filter((call) => !results.some(({ id }) => id === call.id)),
    finish: "tool-calls",
    usage: { inputTokens: input, outputTokens: output },
    isMeasured: true,
    messages: {
      content: results.length === 0 ? response : [...response, { role: "tool", content: results, options: {} }]
    },
    rules
  }
}

/** The prompt holds the earlier turns. An empty response stands for each of them, so that it counts against `maxTurns`. */
const emptyResponse = {
  text: "",
  calls: [],
  finish: "pause",
  usage: { inputTokens: 0, outputTokens: 0 },
  isMeasured: true,
  messages: { content: [] }
}

export const ticksOfAgent = (state: AgentState): ReadonlyArray<Tick> => {
  const { snapshot, turns } = state
  const places = placesOf(snapshot)
  const { place: promptPlace } = places.allocateRun(undefined)
  const session = places.allocateSession()
  const texts = listPromptTexts(promptOf(state))
  const promptStep = finishedRead(snapshot, promptPlace, { call: "prompt", params: {} }, texts)
  const responses = Arr.makeBy(turns, (i) => {
    const plan = { call: "model", params: { turn: i + 1, epoch: i + 1 } }
    return finishedRead(snapshot, `${session}.${i + 1}`, plan, i + 1 < turns ? emptyResponse : lastResponseOf(state))
  })
  // an agent stores no prompt that has only instructions
  const hasPromptStep = texts.length > 0
  const beforeFirstTurn = [...(hasPromptStep ? [promptPlace] : []), `${session}+0`]
  const eventsOfTurns = [...responses, snapshot].flatMap((run, i) => {
    const epoch = i + 1
    const placement = {
      place: `${session}.${epoch}`,
      epoch,
      session: { id: `session_${session}`, epoch, request: epoch }
    }
    return agedEventsOf(run, placement, i === 0 ? beforeFirstTurn : [`${session}.${i}`])
  })
  return toTicks(snapshot, [
    ...(hasPromptStep ? agedEventsOf(promptStep, { place: promptPlace }, []) : []),
    ...eventsOfTurns
  ])
}
