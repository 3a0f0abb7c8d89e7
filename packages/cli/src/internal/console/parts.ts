/**
 * The pieces that all views share. A view is a function of its query, which the page keeps in the fragment of its address.
 */
import type { Inbox, InboxError, Log, QuestionError } from "@toolscope/core"
import { escape } from "@toolscope/support/text"
import {
  type Content,
  dateOf,
  lineOf,
  type Markup,
  markup,
  pill,
  plain,
  statusOfEntry
} from "@toolscope/trace/internal/shared/story"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import { spanOf } from "../sessions/inboxText.ts"
import type { Stories } from "../sessions/stories.ts"

export type Query = { readonly [name: string]: string | undefined }

export interface Visit {
  readonly stories: Stories
  readonly by: string
  readonly readOnly: boolean
  readonly query: Query
  /** That of the reader's browser. */
  readonly timeZone: string
}

/** The page shows `message` as text, and marks the inputs whose names are in `fields`. */
export class Problem extends Data.TaggedError("Problem")<{
  readonly status: number
  readonly message: string
  readonly fields?: ReadonlyArray<string>
}> {}

export const orProblem = <A>(
  effect: Effect.Effect<A, Problem | InboxError.InboxError | Log.LogError | QuestionError.QuestionError>
): Effect.Effect<A, Problem> =>
  Effect.mapError(effect, (error) => {
    const { fields = [], status } =
      error._tag === "Problem" ? error : { fields: [], status: error._tag === "LogError" ? 503 : 400 }
    return new Problem({ status, fields, message: escape(error.message) })
  })

export const linkTo = (query: Query): string =>
  `#${new URLSearchParams(Object.entries(query).filter((pair): pair is [string, string] => pair[1] !== undefined)).toString()}`

export const ago = (time: number): Markup =>
  markup`<time datetime="${new Date(time).toISOString()}" title="${dateOf(time)}">${Date.now() - time < 120_000 ? "just now" : `${spanOf(Date.now() - time)} ago`}</time>`

export const toCopy = (what: string, text: string): Markup =>
  markup`<code>${text}</code> <button type="button" data-copy aria-label="Copy the ${what}">Copy</button>`

export const requestIdsOf = (ids: ReadonlyArray<string>): Content =>
  ids.length > 0 && [
    ids.map((id) => markup`<div>${toCopy("request id", id)}</div>`),
    markup`<div class="meta">The idempotency key at the service, if the tool sends its <code>requestId</code>.</div>`
  ]

export const entryLink = (entry: Inbox.Entry): Markup => markup`
  <div class="linked">
    <a href="${linkTo({ entry: entry.id })}">${plain(entry.tool, 80)} ${plain(lineOf(entry.params), 100)}</a> ${pill(statusOfEntry(entry))}
  </div>`

export type Choices = ReadonlyArray<readonly [value: string, words: string]>

export const optionsOf = (choices: Choices, chosen: string): Content =>
  choices.map(
    ([value, words]) => markup`<option value="${value}"${value === chosen && markup` selected`}>${words}</option>`
  )

/** A filter with choices. The first one, `any`, does not filter. */
export const select = (query: Query, name: string, any: string, choices: Choices): Markup =>
  markup`<select name="${name}" aria-label="${name}">${optionsOf([["", any], ...choices], query[name] ?? "")}</select>`

export const search = (query: Query, name: string, label: string): Markup =>
  markup`<input type="search" name="${name}" value="${query[name]}" placeholder="${label}" aria-label="${label}">`
