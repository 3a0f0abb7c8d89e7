/**
 * The identity of a tool with `once`: the search for it, the calls that hold it, and its release.
 */
import type { InboxError, Log } from "@toolscope/core"
import type { ClaimingCall, Holder, Identity } from "@toolscope/core/internal/shared/inbox"
import {
  type Call,
  callsIn,
  type Content,
  type Markup,
  markup,
  pill,
  rowsOf,
  timeOf,
  valueOf
} from "@toolscope/trace/internal/shared/story"
import * as Effect from "effect/Effect"
import {
  findById,
  findByValues,
  idOf,
  meaningOf,
  releaseSeen,
  statuses,
  statusOfHolder,
  tokenOf
} from "../sessions/identities.ts"
import { ago, entryLink, linkTo, orProblem, Problem, type Query, requestIdsOf, search, type Visit } from "./parts.ts"

const isSame = ({ lane, run }: Call, { call, earlier, runId }: ClaimingCall): boolean =>
  run.runId === runId && run.earlier === earlier && lane.path === call

export const identityLink = (call: ClaimingCall): Markup =>
  markup`<a href="${linkTo({ view: "identity", id: idOf(call) })}">See who holds its identity</a>`

export const identityLinkIn =
  (claiming: ReadonlyArray<ClaimingCall>) =>
  (call: Call): Content => {
    const own = claiming.find((one) => isSame(call, one))
    return own && markup`<p class="once">This tool uses <code>Contract.once</code>. ${identityLink(own)}</p>`
  }

const searchOf = (query: Query): Markup => markup`
  <form id="identity-search" class="filters" role="search">
    <input type="hidden" name="view" value="identity">
    ${search(query, "tool", "Tool")}
    <textarea name="values" rows="2" spellcheck="false" aria-label="Values" placeholder="Its values, one on each line: order=1042">${"\n"}${query["values"]}</textarea>
  </form>`

const holderOf = Effect.fnUntraced(function* ({ stories }: Visit, holder: Holder) {
  const { at, call, open, requestIds = [], session } = holder
  const told = call && (yield* stories.find(session))
  const inStory = told && callsIn(told.story.steps).find((one) => isSame(one, call))
  return markup`<h2>Held by</h2>${rowsOf([
    ["Request id", requestIdsOf(requestIds)],
    ["State", statusOfHolder(holder).words],
    ["Session", call ? markup`<a href="${linkTo({ session })}">${session}</a>` : `${session} (deleted)`],
    ["Call", call && markup`<a href="${linkTo({ session, call: inStory?.id })}">${call.tool}</a>`],
    ["Parameters", call && valueOf(call.params)],
    ["Began", at !== undefined && [timeOf(at), " · ", ago(at)]],
    ["In the inbox", open.map(entryLink)]
  ])}`
})

/** The id of the form changes with the identity, so a note that was typed for one write never releases the next. */
const releaseForm = (token: string): Markup => markup`
  <form id="release-${token}" class="decide" data-entry="${token}">
    <button disabled hidden></button>
    <input name="note" required placeholder="Why may it happen once more?" aria-label="Why may it happen once more?">
    <button value="release">Release</button>
  </form>`

const detailOf = Effect.fnUntraced(function* (visit: Visit, identity: Identity) {
  const { holders, releases, state } = identity
  const token = visit.readOnly ? undefined : tokenOf(identity)
  const released = releases.map(
    ({ at, by, note }) =>
      [
        timeOf(at),
        markup`<span class="text">${by === undefined ? "Released" : `Released by ${by}`}${note && `: ${note}`}</span>`
      ] as const
  )
  return markup`
    <h1>Identity ${pill(statuses[state])}</h1>
    <p class="meta">${idOf(identity)}</p>
    <p class="text">${meaningOf(identity)}</p>
    ${yield* Effect.forEach(holders, (holder) => holderOf(visit, holder))}
    ${token !== undefined && releaseForm(token)}
    ${releases.length > 0 && markup`<h2>Releases</h2>${rowsOf(released)}`}`
})

const find = ({
  query,
  stories: { log }
}: Visit): Effect.Effect<Identity | undefined, InboxError.InboxError | Log.LogError> => {
  const { id, tool, values = "" } = query
  if (id !== undefined) return findById(log, id)
  const words = values.split("\n").flatMap((line) => line.trim() || [])
  return tool === undefined || words.length === 0 ? Effect.undefined : findByValues(log, tool.trim(), words)
}

const help = (text: string): Markup => markup`<p class="empty">${text}</p>`

export const identityView = (visit: Visit): Effect.Effect<Markup, Problem> =>
  find(visit).pipe(
    Effect.flatMap((identity) =>
      identity === undefined
        ? Effect.succeed(
            help("A tool with Contract.once takes effect at most once for each identity. Name the tool and its values.")
          )
        : detailOf(visit, identity)
    ),
    // the person may still be typing
    Effect.catchTag("InboxError", ({ message }) => Effect.succeed(help(message))),
    Effect.map(
      (detail) =>
        markup`<main id="identity" class="page">${searchOf(visit.query)}<section class="detail">${detail}</section></main>`
    ),
    orProblem
  )

/** Returns the sentence that confirms the release. */
export const release = ({ by, stories }: Visit, token: string, note: string): Effect.Effect<string, Problem> =>
  Effect.flatMap(orProblem(releaseSeen(stories.log, token, { by, note })), ({ released }) =>
    released
      ? Effect.succeed("Released: the next call runs.")
      : new Problem({ status: 409, message: "Nothing was changed: this identity is already free." })
  )
