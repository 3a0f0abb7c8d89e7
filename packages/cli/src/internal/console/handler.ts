/**
 * Answers the requests of the console, all at one path. The page holds no data, and asks for its views with a header.
 *
 * - **No other site.** A browser lets another origin send that header only after a preflight, which we refuse. We also
 *   refuse a request that names another origin, in case the application around us allows the preflight.
 * - **No stranger.** Every request for data asks `user` first.
 */
import type { SqlLog } from "@toolscope/durable"
import type { Markup } from "@toolscope/trace/internal/shared/story"
import { logError } from "@toolscope/core/internal/shared/mistakes"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { createHash } from "node:crypto"
import { existsSync } from "node:fs"
import { fault, Refusal } from "../refusal.ts"
import { isDatabase, nameOf, readLog, visitLog } from "../sessions/logs.ts"
import { Stories } from "../sessions/stories.ts"
import { decide } from "./decide.ts"
import { identityView } from "./identityView.ts"
import { inboxView } from "./inboxView.ts"
import { frameOf, page, type Tab } from "./page.ts"
import { Problem, type Query, type Visit } from "./parts.ts"
import { fieldsHeader, header, zoneHeader } from "./script.ts"
import { sessionsView, sessionView } from "./sessionViews.ts"

export interface Settings {
  readonly log: Effect.Effect<SqlLog.PagedLog, Refusal>
  readonly user: (request: Request) => unknown
  readonly readOnly: boolean
  /** The message for a person whom `user` does not know. */
  readonly stranger: string
}

/** Looking at a log must not create it. */
export const openExisting = (target: string, readOnly: boolean): Effect.Effect<SqlLog.PagedLog, Refusal, Scope.Scope> =>
  Effect.suspend(() =>
    isDatabase(target) || existsSync(target)
      ? (readOnly ? readLog : visitLog)(target)
      : new Refusal({ faults: [fault(`there is no log ${nameOf(target)}`, "BadUsage")] })
  )

const respond = (status: number, body: string | null, more: Record<string, string> = {}): Response =>
  new Response(body, {
    status,
    headers: {
      "content-type": "text/plain; charset=utf-8",
      "content-security-policy": "default-src 'none'; frame-ancestors 'none'",
      "cache-control": "no-store",
      "cross-origin-opener-policy": "same-origin",
      "cross-origin-resource-policy": "same-origin",
      "referrer-policy": "same-origin",
      "x-content-type-options": "nosniff",
      ...more
    }
  })

/** Browsers send `sec-fetch-site` only over HTTPS and to loopback. */
const isForeign = ({ headers, url }: Request): boolean => {
  const [site, origin] = [headers.get("sec-fetch-site"), headers.get("origin")]
  if (site !== null) return site !== "same-origin"
  return origin !== null && URL.parse(origin)?.host !== (headers.get("host") ?? new URL(url).host)
}

const maxBody = 4_000_000

const textOf = ({ body }: Request): Effect.Effect<string, Problem> => {
  if (body === null) return Effect.succeed("")
  const onError = () => new Problem({ status: 400, message: "The request was cut off." })
  const tooLarge = new Problem({ status: 413, message: "The request is larger than 4 MB." })
  let size = 0
  return Stream.fromReadableStream({ evaluate: () => body as ReadableStream<Uint8Array>, onError }).pipe(
    Stream.tap(({ length }) => ((size += length) > maxBody ? tooLarge : Effect.void)),
    Stream.decodeText(),
    Stream.mkString
  )
}

/** A pasted search often ends in a space. */
const searchFields = new Set(["id", "owner", "text", "tool"])

const tabOf = ({ session, view }: Query): Tab => {
  if (session !== undefined) return "sessions"
  return view === "sessions" || view === "identity" ? view : "inbox"
}

const viewOf = (visit: Visit): Effect.Effect<Markup, Problem> => {
  const tab = tabOf(visit.query)
  const sessions = visit.query["session"] === undefined ? sessionsView : sessionView
  const view = { inbox: inboxView, sessions, identity: identityView }[tab]
  return Effect.map(view(visit), (content) => frameOf(visit, tab, content))
}

export const handlerOf = (settings: Settings): ((request: Request) => Promise<Response>) => {
  const { readOnly, stranger } = settings
  let stories: Stories | undefined
  const answer = Effect.fnUntraced(function* (request: Request) {
    const { headers, method } = request
    if (method !== "GET" && method !== "POST") return respond(405, "Use GET or POST.", { allow: "GET, POST" })
    if (method === "GET" && !headers.has(header)) {
      const { html, policy } = page()
      return respond(200, html, { "content-type": "text/html; charset=utf-8", "content-security-policy": policy })
    }
    if (!headers.has(header) || isForeign(request)) return respond(403, "Only the console's own page may ask.")
    const by = yield* Effect.promise(() => Promise.resolve(settings.user(request)))
    if (typeof by !== "string" || by === "") return respond(401, stranger)
    if (method === "POST" && readOnly) return respond(403, "This console is read-only.")
    const log = yield* Effect.mapError(settings.log, ({ message }) => new Problem({ status: 503, message }))
    const given = [...new URL(request.url).searchParams]
      .map(([name, value]) => [name, searchFields.has(name) ? value.trim() : value] as const)
      .filter(([, value]) => value !== "")
    const visit: Visit = {
      stories: (stories ??= new Stories(log)),
      by,
      readOnly,
      query: Object.fromEntries(given),
      timeZone: headers.get(zoneHeader) ?? "UTC"
    }
    if (method === "POST") return respond(200, yield* decide(visit, yield* textOf(request)))
    const { source } = yield* viewOf(visit)
    const etag = `"${createHash("sha256").update(source).digest("base64url")}"`
    return headers.get("if-none-match")?.endsWith(etag) === true ? respond(304, null) : respond(200, source, { etag })
  })
  return (request) =>
    answer(request).pipe(
      Effect.catch(({ fields = [], message, status }) =>
        Effect.succeed(respond(status, message, { [fieldsHeader]: fields.join(" ") }))
      ),
      Effect.catchCause((cause) =>
        Effect.as(logError("the console has failed", cause), respond(500, "The console has failed. See its output."))
      ),
      Effect.runPromise
    )
}
