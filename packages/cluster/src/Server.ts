/**
 * The server behind `toolscope serve`, which runs plans for clients over HTTP.
 *
 * `POST /v1/sessions/ID/run` starts or continues a plan, and streams its events as lines of JSON, with an empty one every 15 seconds. A client that
 * loses its connection sends the same request again. A session id has up to 150 letters, digits and `_.:@-`, and requests have size limits.
 *
 * - After Ctrl-C has stopped a session, a rerun of `toolscope run --remote` exits with 130, whatever the signal was.
 * - The server stores no answers that come with a refused plan. An MCP tool with side effects cannot ask a question.
 * - `--journal` misses events while the client is disconnected or the session moves, so it requires `--session`. To draw the whole run, trace the
 *   server's log.
 * - The server reads the tool lists of MCP servers only at startup. Restart it if calls fail with `McpToolChanged`.
 * - Stop a session before you delete it, because deleting undoes nothing. Pending requests fail as `Deleted` (exit code 70). A later request with that
 *   id, even from a client that only reconnects, runs the plan from the top. Stopping a deleted session that still runs also stops such a request.
 *
 * Questions appear on the client's terminal, or suspend the session. Ctrl-C stops a running session, and `POST /v1/sessions/ID/stop` also a
 * suspended one. After a reply or an expiry, the server continues a plan by itself, and the client's next request gets the report.
 *
 * `POST /v1/sessions/ID/retry` continues a failed plan at its failed call, as `Session.retry` does. Send the request to `run` again for its report.
 *
 * The session `trip` of the token name `me` is stored as `me.trip`. Generated idempotency keys get that prefix too. Keys that a plan sets do not, and can
 * collide between clients.
 *
 * Each name also has its own inbox: `GET /v1/inbox?kind=doubt`, `GET /v1/inbox/ID`, `POST /v1/inbox/ID/close` with `{ "as": "happened" }`, and
 * `POST /v1/inbox/ID/retry`.
 *
 * @category Serve over HTTP
 * @since 0.1.0
 */
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"
import type * as Inbox from "@toolscope/core/Inbox"
import { hasBehaviour } from "@toolscope/core/internal/shared/replay"
import type { Log, LogError, Mail } from "@toolscope/core/Log"
import type { QuestionError } from "@toolscope/core/QuestionError"
import type * as Report from "@toolscope/core/Report"
import * as Session from "@toolscope/core/Session"
import { Diverged } from "@toolscope/core/SessionError"
import type * as Tool from "@toolscope/core/Tool"
import * as ByteSize from "effect/ByteSize"
import * as Effect from "effect/Effect"
import * as HttpApiBuilder from "effect/http-api/HttpApiBuilder"
import * as HttpApiMiddleware from "effect/http-api/HttpApiMiddleware"
import type { HttpServer } from "effect/http/HttpServer"
import * as HttpIncomingMessage from "effect/http/HttpIncomingMessage"
import * as HttpRouter from "effect/http/HttpRouter"
import { HttpServerError, RequestParseError, type ServeError } from "effect/http/HttpServerError"
import type { HttpServerRequest } from "effect/http/HttpServerRequest"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import * as Layer from "effect/Layer"
import * as PrometheusMetrics from "effect/observability/PrometheusMetrics"
import type { Redacted } from "effect/Redacted"
import { createServer } from "node:http"
import { isDeepStrictEqual } from "node:util"
import {
  Authorization,
  Caller,
  Checks,
  FullApi,
  Malformed,
  NoSession,
  type PlanRequest,
  Refused,
  type Replies,
  Unauthorized,
  Unavailable
} from "./Api.ts"
import { pack, rounded, unpack } from "./internal/document.ts"
import { follow } from "./internal/follow.ts"
import { inboxRoutes } from "./internal/inboxRoutes.ts"
import * as Plans from "./internal/plans.ts"
import { finder, parse, type Tokens } from "./internal/tokens.ts"
import type { ProgramError } from "./ProgramError.ts"
import { Runner } from "./Runner.ts"

/**
 * @since 0.1.0
 */
export interface Options {
  /** The tools that plans may call. All runners need the same. */
  readonly tools: ReadonlyArray<Tool.Tool<string, any, any, any, never>>
  /** Secrets by name. Each name has sessions of its own. */
  readonly tokens: Tokens
  /** Default: this machine alone can connect (`127.0.0.1`). */
  readonly host?: string
  readonly port: number
  /** The largest request, in bytes. Default 1,000,000. */
  readonly maxBytes?: number
  /**
   * Gets the report of each plan that ends in this process, with the original errors and their stacks, which clients never see. A replay reports again,
   * without the stacks. Its own errors are ignored.
   */
  readonly onReport?: (report: Report.Report) => void
  /**
   * How this runner works on the inbox entries of its plans.
   *
   * @since 0.3.0
   */
  readonly inbox?: Inbox.Options
}

/** A token name has no dot, so no two names share a session. */
const owned = (id: string) => Effect.map(Caller, (name) => `${name}.${id}`)

const unavailable = ({ message }: LogError | ProgramError) => new Unavailable({ message })

const faultOf = ({ message, reason }: QuestionError) => ({ pointer: "", _tag: reason._tag, message })

/** A log that accepts replies as the real one would, but stores nothing. */
const rehearsal = (log: Log, unread: ReadonlyArray<Mail>): Log => {
  const keyOf = ({ askedAt, question }: Mail) => `${askedAt} ${question}`
  const taken = new Set(unread.map(keyOf))
  return { ...log, post: (_, mail) => Effect.sync(() => taken.size < taken.add(keyOf(mail)).size) }
}

/** Parses a body again, because Effect has checked its shape, but has rounded its long integers. */
const exactBody = <A>({ text }: HttpServerRequest): Effect.Effect<A, Refused> =>
  Effect.flatMap(Effect.orDie(text), (text) =>
    Effect.try({
      try: () => ExactJson.parse(text) as A,
      catch: (error) => new Refused({ faults: [{ pointer: "", _tag: "BadJson", message: (error as Error).message }] })
    })
  )

const handlers = (tools: Options["tools"]) =>
  HttpApiBuilder.group(
    FullApi,
    "sessions",
    Effect.fn(function* (group) {
      const runner = yield* Runner
      const { log } = runner
      const provided = Effect.provideService(Runner, runner)
      /** Refuses a plan that has faults, or differs from the one in the session. Returns the document to run. */
      const checkPlan = Effect.fnUntraced(function* (own: string, exact: unknown) {
        const rules = yield* Effect.orElseSucceed(Session.rules(log, own), () => undefined)
        const document = rules === undefined || hasBehaviour(rules, "readsExactJson") ? exact : rounded(exact)
        const { plan } = yield* Plans.decode(document, tools, rules === undefined ? {} : { rules })
        // refuse now, or this client would follow the other plan, and could stop it
        const isOther = Effect.zipWith(
          Session.runs(log, own),
          Session.beginsWith(log, own, plan),
          (runs, isSame) => runs.length > 0 && !isSame
        )
        if (yield* Effect.orElseSucceed(isOther, () => false)) {
          const diverged = new Diverged({ run: `${own}.1`, why: "this is another plan" })
          const message = `${diverged.message}. To run this plan instead, use a new session id`
          return yield* new Refused({ faults: [{ pointer: "", _tag: "Diverged", message }] })
        }
        return document
      })
      return group.handleAll({
        list: () =>
          Effect.gen(function* () {
            const prefix = yield* owned("")
            const sessions = yield* Effect.mapError(log.sessions, unavailable)
            return sessions
              .filter(({ id }) => id.startsWith(prefix))
              .map(({ id, startedAt, updatedAt }) => ({ id: id.slice(prefix.length), startedAt, updatedAt }))
          }),
        show: ({ params: { id } }) =>
          Effect.gen(function* () {
            const own = yield* owned(id)
            const [runs, questions] = yield* Effect.mapError(
              Effect.all([Session.runs(log, own), Session.questions(log, own)]),
              unavailable
            )
            if (runs.length === 0) return yield* new NoSession({ message: `there is no session ${id}` })
            return { runs: runs, questions }
          }),
        run: ({ params: { id }, payload: { longIntegers: _, ...settings }, request }) =>
          Effect.gen(function* () {
            const own = yield* owned(id)
            const document = yield* checkPlan(own, unpack(yield* exactBody<typeof PlanRequest.Type>(request)))
            const payload = { ...settings, ...pack(document) }
            return yield* provided(Effect.mapError(follow(own, payload), unavailable))
          }),
        reply: ({ params: { id }, payload: { by, deny }, request }) =>
          Effect.gen(function* () {
            const own = yield* owned(id)
            const { answers: exact, document, longIntegers } = yield* exactBody<typeof Replies.Type>(request)
            if (document !== undefined) yield* checkPlan(own, unpack({ document, longIntegers }))
            const answers = ExactJson.toJson(exact) as typeof exact
            yield* Plans.checkDepth("an answer", Object.values(answers))
            const who = by === undefined ? {} : { by }
            const mail = yield* log.mail(own)
            // a client that runs its line again cannot see the replies that nobody has read yet
            const unread = (id: string): { readonly answer?: unknown; readonly denied?: string } =>
              mail.find(({ question }) => question === id)?.reply ?? {}
            const replies = (to: Log) => [
              ...Object.entries(answers)
                .filter(([question, answer]) => !isDeepStrictEqual(unread(question).answer, answer))
                .map(([question, answer]) => Session.answer(to, own, question, answer, who)),
              ...deny.filter((id) => unread(id).denied === undefined).map((id) => Session.deny(to, own, id, who))
            ]
            // try all replies first, so that a refused request stores none
            const tried = yield* Effect.all(replies(rehearsal(log, mail)), { mode: "result" })
            const faults = tried.flatMap((one) =>
              one._tag === "Failure" && one.failure._tag === "QuestionError" ? [faultOf(one.failure)] : []
            )
            if (faults.length > 0) return yield* new Refused({ faults })
            yield* Effect.all(replies(log))
          }).pipe(
            Effect.catchTags({
              LogError: unavailable,
              QuestionError: (error) => new Refused({ faults: [faultOf(error)] })
            })
          ),
        retry: ({ params: { id } }) =>
          Effect.flatMap(owned(id), (own) => Session.retry(log, own)).pipe(
            Effect.catchTags({
              LogError: unavailable,
              NotRetried: ({ _tag, why }) =>
                new Refused({ faults: [{ pointer: "", _tag, message: `session ${id} cannot be retried: ${why}` }] })
            })
          ),
        stop: ({ params: { id } }) =>
          Effect.gen(function* () {
            const own = yield* owned(id)
            if (yield* provided(Effect.mapError(Plans.Plans.stop(own), unavailable))) return
            const ticks = yield* Effect.mapError(log.read(own), unavailable)
            if (ticks.length === 0) return yield* new NoSession({ message: `there is no session ${id}` })
            const message = `nothing was stopped: session ${id} has ended`
            return yield* new Refused({ faults: [{ pointer: "", _tag: "Ended", message }] })
          })
      })
    })
  )

const authorization = (tokens: Tokens) => {
  const nameOf = finder(tokens)
  return Layer.succeed(Authorization, {
    bearer: (handler, { credential }) => {
      const name = nameOf(credential)
      return name === undefined
        ? Effect.fail(
            new Unauthorized({ message: "send the header `authorization: Bearer TOKEN` with a token of this server" })
          )
        : Effect.provideService(handler, Caller, name)
    }
  })
}

const checks = HttpApiMiddleware.layerSchemaErrorTransform(Checks, ({ cause, kind }) =>
  Effect.fail(new Malformed({ message: `${kind.toLowerCase()}: ${cause.message}` }))
)

/** Effect's own response has no body. */
const tooLarge = (maxBytes: number) =>
  HttpRouter.middleware(
    Effect.catchDefect((defect) =>
      defect instanceof HttpServerError &&
      defect.reason instanceof RequestParseError &&
      defect.reason.reason === "BodyTooLarge"
        ? HttpServerResponse.json(
            { _tag: "TooLarge", message: `the request is too large: at most ${maxBytes} bytes` },
            { status: 413 }
          ).pipe(Effect.orDie)
        : Effect.die(defect)
    ),
    { global: true }
  )

/**
 * A runner is ready whenever it is listening, because shutdown closes the port first. An unreachable database does not make a
 * runner unready, because no other runner could do better.
 */
const health = Layer.merge(
  HttpRouter.add("GET", "/health/live", HttpServerResponse.text("live")),
  HttpRouter.add("GET", "/health/ready", HttpServerResponse.text("ready"))
)

/**
 * Serves the routes of `Api.FullApi`, `/health/live` and `/health/ready`, and metrics for Prometheus under `/metrics`, which need no token.
 *
 * `toolscope_runs` counts reports by status, including those that a client asks for again. `toolscope_inbox_entries` and `toolscope_inbox_age` show what
 * waits for a person, and `effect_cluster_entities` the sessions in memory. A shutdown closes the port first, so both health checks then fail.
 *
 * When the layer closes, the server ends its connections. Clients connect to another runner, and follow their sessions there.
 *
 * @category Layers
 * @since 0.1.0
 */
export const layer = ({
  host = "127.0.0.1",
  inbox = {},
  maxBytes = 1_000_000,
  onReport,
  port,
  tokens,
  tools
}: Options): Layer.Layer<HttpServer, ServeError, Runner> =>
  HttpRouter.serve(
    Layer.mergeAll(
      HttpApiBuilder.layer(FullApi, { openapiPath: "/openapi.json" }).pipe(
        Layer.provide([handlers(tools), inboxRoutes]),
        Layer.provide([authorization(tokens), checks])
      ),
      health,
      tooLarge(maxBytes),
      PrometheusMetrics.layerHttp()
    ),
    // `SessionId` limits the length of ids. The router would answer 404 above 100 characters
    { disableLogger: true, disableListenLog: true, routerConfig: { maxParamLength: Infinity } }
  ).pipe(
    Layer.provideMerge(NodeHttpServer.layer(createServer, { host, port, gracefulShutdownTimeout: "1 second" })),
    Layer.provide(Layer.succeed(HttpIncomingMessage.MaxBodySize, ByteSize.fromInputUnsafe(maxBytes))),
    Layer.provideMerge(Plans.layer(tools, onReport, inbox))
  )

/**
 * Reads tokens from a configuration: `NAME=SECRET`, separated by spaces or commas. Two tokens of one name share their sessions, so that one can
 * replace the other.
 *
 * @category Tokens
 * @since 0.1.0
 */
export const readTokens: (text: string) => { readonly tokens: Tokens; readonly faults: ReadonlyArray<string> } = parse

/**
 * Finds the name of the token that a client has sent. The time that this takes tells nothing about the secrets.
 *
 * @category Tokens
 * @since 0.1.0
 */
export const tokenNames: (tokens: Tokens) => (given: Redacted) => string | undefined = finder
