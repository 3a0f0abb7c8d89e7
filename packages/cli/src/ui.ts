/**
 * The **console** as a `fetch` handler: the page of `toolscope ui`, behind the login of your application.
 *
 * A filter by a part of an id, or by owner, tool, state or outcome reads sessions for two seconds, and then offers to continue. A long turn
 * shows its first 100 calls and 100 more that did not succeed, and all of them on request.
 *
 * Views refresh about once a second, and each has a link of its own. `j` and `k` move through a list, and `/` searches. The first decision about an entry
 * counts, and whoever comes second is told what it was. The page reports a request that takes six seconds, and gives it up after twenty.
 *
 * Until its job has read a decision, the console says "Approval sent", because only the tool's schema can judge an
 * edit. If that rejects it, the entry opens again with the reason and the rejected values, and asks again for those
 * that may be secret. `toolscope inbox show` prints them too. An answer that comes after a timeout or a stop is refused
 * at once, with the reason.
 *
 * What you type stays in its tab while you search and follow links. In a field of one line, Shift+Enter adds a line
 * break. A value that contains a secret's mask is refused. A part of a session's id finds that session, and its entries
 * in the inbox.
 *
 * The view of a session shows the messages that were sent to it, but not the input of an agent's `run`, which no log stores. A model's text appears when its
 * turn is complete. Tokens are always counted, and other costs if a budget has them.
 *
 * - Requests from other origins are refused, and no other page can frame the console.
 * - Text from users, models and tools stays text, with invisible characters as codes such as `\u202e`. The content security policy allows only the page's
 *   own script and style.
 * - Secrets in parameters, results and decisions stay masked, and an edit keeps those that you leave alone. A secret that a person or a model writes into a
 *   message is ordinary text.
 *
 * @category The command
 * @since 0.3.0
 */
import type { SqlLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import { handlerOf, openExisting } from "./internal/console/handler.ts"

/**
 * @since 0.3.0
 */
export interface Options {
  /**
   * A log of `@toolscope/durable`, an existing SQLite file, or a database `postgres://…`. The last two are opened at the
   * first request, with the keys in `TOOLSCOPE_LOG_KEY`.
   */
  readonly log: SqlLog.PagedLog | string
  /**
   * Returns the name of the person who is logged in, which is stored as `by` with their decisions. Anything but a name
   * refuses the request. A person who is let in sees every session of the log, may decide every entry, and may release every identity.
   */
  readonly user: (request: Request) => string | null | undefined | Promise<string | null | undefined>
  /** Shows everything, and refuses every decision. Default: `false`. */
  readonly readOnly?: boolean | undefined
}

/**
 * @since 0.3.0
 */
export interface Console {
  /** Answers `GET` and `POST` at whichever one path you mount it. Never rejects. */
  readonly fetch: (request: Request) => Promise<Response>
  /** Closes the log, if the console has opened it. */
  readonly close: () => Promise<void>
}

/**
 * Makes the console. Throws a `TypeError` if `log` or `user` is missing.
 *
 * The handler runs in Node, and reads a script from `node_modules`, so keep `toolscope` out of your server's bundle.
 *
 * @example
 * ```ts
 * import { SqliteLog } from "@toolscope/durable"
 * import * as Effect from "effect/Effect"
 * import { makeConsole } from "toolscope/ui"
 *
 * const reviewerOf = (_request: Request): string | undefined => undefined // ask your login here
 *
 * await Effect.gen(function* () {
 *   // a file name or postgres://… works too
 *   const { fetch } = makeConsole({ log: yield* SqliteLog.make(":memory:"), user: reviewerOf })
 *   const page = yield* Effect.promise(() => fetch(new Request("http://localhost/admin/console")))
 *   console.log(page.headers.get("content-type")) // => text/html; charset=utf-8
 * }).pipe(Effect.scoped, Effect.runPromise)
 * ```
 *
 * @category The console
 * @since 0.3.0
 */
export const makeConsole = ({ log, readOnly = false, user }: Options): Console => {
  if (typeof user !== "function")
    throw new TypeError("makeConsole: user must be a function that returns the name of the person who is logged in")
  if (typeof log !== "string" && !("page" in Object(log)))
    throw new TypeError("makeConsole: log must be a file, a postgres:// address, or a log of @toolscope/durable")
  const scope = Scope.makeUnsafe()
  const opened = typeof log === "string" ? Effect.runSync(onDemand(log, readOnly, scope)) : Effect.succeed(log)
  return {
    fetch: handlerOf({ log: opened, user, readOnly, stranger: "Log in to use the console." }),
    close: () => Effect.runPromise(Scope.close(scope, Exit.void))
  }
}

/** A failure is not remembered, and leaves nothing open, because the file or the database may appear later. */
const onDemand = (target: string, readOnly: boolean, scope: Scope.Scope) =>
  Effect.cachedWithTTL(
    Effect.flatMap(Scope.fork(scope), (own) =>
      Effect.onError(Scope.provide(openExisting(target, readOnly), own), () => Scope.close(own, Exit.void))
    ),
    (exit) => (Exit.isSuccess(exit) ? Infinity : 0)
  )
