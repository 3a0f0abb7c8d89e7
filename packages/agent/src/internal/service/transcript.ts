/**
 * Turns the events of an agent into those of its chat. An agent that continues repeats its unfinished answer, so a
 * `Transcript` compares everything with the stored events, and returns only what is new.
 */
import type { Question } from "@toolscope/core"
import type * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"
import type { Event } from "../../Event.ts"
import { backgroundKey } from "../loop/signals.ts"
import type { Result } from "../provider/ai.ts"
import type { ChatEvent } from "./chatEvent.ts"
import type { Draft } from "./feed.ts"

/** Do these events reach back before the last answer that may be unfinished? A crash may have come right after the last `Ended`. */
export const coversLastAnswer = (events: ReadonlyArray<ChatEvent>): boolean =>
  events.some(({ _tag }) => _tag === "Message") &&
  events.filter((event) => event._tag === "Ended" && event.end === "Answered").length > 1

/** Events with the same identity are stored once. */
const identityOf = (event: Draft): string | undefined => {
  if (event._tag === "Called" || event._tag === "Result") return `${event._tag} ${event.turn} ${event.id}`
  return event._tag === "Asked" || event._tag === "Closed" ? `${event._tag} ${event.question}` : undefined
}

const json = (value: unknown): Schema.Json => JSON.parse(JSON.stringify(value ?? null)) as Schema.Json

/** The value may hold fields that `toModelOutput` hides, and clients are trusted no more than the model. */
const shownOf = ({ modelOutput, result }: Pick<Result, "modelOutput" | "result">): Schema.Json =>
  modelOutput?.map((part) => (part.type === "text" ? part.text : `[a file: ${part.mediaType}]`)).join("\n") ??
  json(result)

export class Transcript {
  /** The number of the last message that the agent has read. */
  read = 0
  /** The key of that message. */
  keyRead: string | undefined
  private readonly known = new Set<string>()
  /** The text that clients have of each turn. */
  private readonly shown = new Map<number, string>()
  /** The turns of which clients have reasoning from an earlier run. */
  private readonly reasoned = new Set<number>()
  /** The turns of which clients have any reasoning. */
  private readonly thought = new Set<number>()
  /** The turn that the model writes, and its text in this run. */
  private writing: { readonly turn: number; text: string } | undefined
  private last: Draft | undefined

  constructor(stored: ReadonlyArray<ChatEvent>) {
    for (const event of stored) {
      this.admit(event)
      if (event._tag === "Reasoning") this.reasoned.add(event.turn)
    }
  }

  /** Returns the event if it is new. */
  private admit(event: Draft): ReadonlyArray<Draft> {
    const identity = identityOf(event)
    if (identity !== undefined && this.known.has(identity)) return []
    if (identity !== undefined) this.known.add(identity)
    if (event._tag === "Message") [this.read, this.keyRead] = [event.number, event.key]
    if (event._tag === "Reasoning") this.thought.add(event.turn)
    if (event._tag === "Text") this.shown.set(event.turn, (this.shown.get(event.turn) ?? "") + event.delta)
    if (event._tag === "Discarded") {
      this.shown.delete(event.turn)
      this.reasoned.delete(event.turn)
      this.thought.delete(event.turn)
    }
    // background calls cause these while the agent is not running
    if (!["Asked", "Closed", "Progress"].includes(event._tag)) this.last = event
    return [event]
  }

  /** Makes the shown text equal to the written one. While the model writes, the shown text may be ahead. */
  private catchUp(mayBeAhead: boolean): ReadonlyArray<Draft> {
    if (this.writing === undefined) return []
    const { text, turn } = this.writing
    const shown = this.shown.get(turn) ?? ""
    if (shown === text || (mayBeAhead && shown.startsWith(text))) return []
    if (text.startsWith(shown)) return this.admit({ _tag: "Text", turn, delta: text.slice(shown.length) })
    return [...this.admit({ _tag: "Discarded", turn }), ...this.catchUp(false)]
  }

  of(event: Event): ReadonlyArray<Draft> {
    const { path, turn } = event
    if (path !== "/") return []
    switch (event._tag) {
      case "Message": {
        const from = event.key?.startsWith(backgroundKey) === true ? "background" : "user"
        const message = Struct.pick(event, ["_tag", "number", "text", "key"])
        if (event.number <= this.read) return []
        // the conversation has nothing of the turn that answers this message, so what clients have of it has failed
        const isBegun = this.shown.has(turn) || this.thought.has(turn)
        return [...(isBegun ? this.admit({ _tag: "Discarded", turn }) : []), ...this.admit({ ...message, from })]
      }
      case "TurnBegan":
        this.writing = { turn, text: "" }
        return []
      case "Text":
        // finished answers are repeated without `TurnBegan`, and their events are stored
        if (this.writing?.turn !== turn) return []
        this.writing.text += event.delta
        return this.catchUp(true)
      case "Reasoning":
        return [
          ...(this.reasoned.has(turn) ? this.admit({ _tag: "Discarded", turn }) : []),
          ...this.admit({ _tag: "Reasoning", turn, delta: event.delta })
        ]
      case "Called":
        return [
          ...this.catchUp(false),
          ...event.calls.flatMap(({ id, name, params }) =>
            this.admit({ _tag: "Called", turn, id, tool: name, params: json(params) })
          )
        ]
      case "Progress":
        return this.known.has(`Result ${turn} ${event.id}`)
          ? []
          : this.admit({ _tag: "Progress", id: event.id, tool: event.tool, ...event.progress })
      case "Results":
        return event.results.flatMap(({ id, isFailure, name, ...result }) =>
          this.admit({ _tag: "Result", turn, id, tool: name, isFailure, result: shownOf(result) })
        )
      case "Spent": {
        const rest = this.catchUp(false)
        this.writing = undefined
        return rest
      }
      default:
        return []
    }
  }

  /** The questions that clients show as open. */
  openQuestions(): ReadonlyArray<string> {
    return [...this.known].flatMap((one) =>
      one.startsWith("Asked ") && !this.known.has(one.replace("Asked", "Closed")) ? [one.slice("Asked ".length)] : []
    )
  }

  ofQuestions(questions: ReadonlyArray<Question.Question>): ReadonlyArray<Draft> {
    return questions.flatMap(({ id: question, state, ...rest }) => {
      if (state !== "open")
        return this.known.has(`Asked ${question}`) ? this.admit({ _tag: "Closed", question, state }) : []
      const shown = Struct.pick(rest, ["kind", "tool", "prompt", "schema", "params", "effectiveParams", "expiresAt"])
      return this.admit({ _tag: "Asked", question, ...shown })
    })
  }

  /** A run in which nothing happened has no end of its own, unless it failed. */
  ofEnd(end: string, why?: string): ReadonlyArray<Draft> {
    if (why === undefined && this.last?._tag === "Ended" && this.last.end === end) return []
    return this.admit({ _tag: "Ended", end, ...(why === undefined ? {} : { why }) })
  }
}
