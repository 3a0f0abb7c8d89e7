/**
 * The children of a job, and the other jobs that may end if a person stops it.
 *
 * A nightly job runs 17 surveys. If one is stopped, its `run` fails in the nightly job. Unless the code there handles that
 * failure, it gives up the other 16, which stops them. The log cannot tell what the code will do, so we name them all.
 */
import type { Log } from "@toolscope/core"
import { callsIn, type Content, markup, pill, plain } from "@toolscope/trace/internal/shared/story"
import * as Effect from "effect/Effect"
import { waitStatuses } from "../sessions/jobWaits.ts"
import type { Stories, Told } from "../sessions/stories.ts"
import { linkTo, type Visit } from "./parts.ts"

const maxListed = 10

const linkToJob = (session: string): Content => markup`<a href="${linkTo({ session })}">${plain(session, 100)}</a>`

const linkToAllChildren = (session: string, count: number): Content =>
  count > maxListed && markup`<a href="${linkTo({ session, all: "1" })}">and ${count - maxListed} more</a>`

/** The step that runs a child succeeds however the child ends, so show the status of the child itself. */
export const childrenOf = Effect.fnUntraced(function* (
  { query, stories }: Visit,
  { id, story }: Told
): Effect.fn.Return<Content, Log.LogError> {
  const tools = callsIn(story.steps).map(({ tool }) => tool)
  const children = [...new Set(tools.flatMap((tool) => /^toolscope\/(?:run|start) (.+)/s.exec(tool)?.[1] ?? []))]
  const showsAll = query["all"] !== undefined
  const rows: Array<Content> = []
  for (const child of showsAll ? children : children.slice(0, maxListed)) {
    const status = (yield* stories.find(child))?.status ?? ((yield* stories.program(child)) && waitStatuses.queue)
    rows.push(markup`<div>${linkToJob(child)} ${status && pill(status)}</div>`)
  }
  return [rows, !showsAll && linkToAllChildren(id, children.length)]
})

const listChildren = (parent: string, children: ReadonlyArray<string>): Content => [
  children.slice(0, maxListed).map((child, i) => [i > 0 && ", ", linkToJob(child)]),
  children.length > maxListed && [" ", linkToAllChildren(parent, children.length)]
]

const warn = (text: Content): Content => markup`<p class="box alarm"><span class="text">${text}</span></p>`

/** Warns of each job that waits for this one, and then of those that wait for them in turn. */
const warnOfParents = Effect.fnUntraced(function* (stories: Stories, id: string) {
  const warnings: Array<Content> = []
  // a set also visits what is added to it meanwhile
  const affected = new Set([id])
  for (const child of affected)
    for (const parent of (yield* stories.program(child))?.parents ?? []) {
      const awaited = (yield* stories.find(parent))?.awaitedChildren ?? []
      if (!awaited.includes(child)) continue
      affected.add(parent)
      const siblings = awaited.filter((other) => other !== child)
      const consequence =
        siblings.length === 0
          ? "it fails or cannot continue"
          : markup`it fails or cannot continue, and <b>stops its other children for good</b>: ${listChildren(parent, siblings)}`
      warnings.push(
        warn(
          markup`The parent ${linkToJob(parent)} waits for ${child}. Unless its code handles the end of that job, ${consequence}.`
        )
      )
    }
  return warnings
})

/** Names the other jobs that end, or may, if this one is stopped or ended. */
export const consequencesOfStop = Effect.fnUntraced(function* (
  stories: Stories,
  id: string
): Effect.fn.Return<Content, Log.LogError> {
  const children = (yield* stories.find(id))?.awaitedChildren ?? []
  return [
    children.length > 0 && warn(markup`<b>This also stops its children for good:</b> ${listChildren(id, children)}.`),
    yield* warnOfParents(stories, id)
  ]
})
