/**
 * The stored events of chats. Any process may append and follow.
 *
 * - **One event per cursor.** A writer that loses the race for a cursor tries the next, so cursors have no gaps.
 * - **Stored first.** Followers see only stored events, so a cursor means the same after a crash.
 * - **One query for all who wait.** Other processes do not notify us, so we ask the log which chats have news.
 */
import type { Log } from "@toolscope/core"
import { eventPageOf, type MailName, type Peek, PeekKey } from "@toolscope/core/internal/shared/chats"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import type { Store } from "../../options/host.ts"
import type { ChatEvent } from "./chatEvent.ts"
import { controlOf, deleted, isDeleted, numbered, record, type Stored } from "../records.ts"

/** An event that has no cursor yet. */
export type Draft = ChatEvent extends infer E ? (E extends ChatEvent ? Omit<E, "cursor"> : never) : never

/** Events per mailbox. A follower reads only the last page. Stored chats depend on this number. */
const pageSize = 64
const poll = "250 millis"
/** How many chats `lastPages` remembers. */
const maxRemembered = 10_000

const pageAfter = (cursor: number) => Math.floor(cursor / pageSize)

/** A later release may store events and fields that we do not know. Clients get them as they are. */
const eventsIn = numbered(
  "event",
  Schema.declare((u): u is Draft => Predicate.isObject(u) && Predicate.isString(u["_tag"]), { expected: "an event" })
)

interface Follower {
  readonly hasNews: Latch.Latch
  /** The cursor behind which it waits for an event, while it does. */
  waitsAt: number | undefined
}

export class Feed {
  private readonly log: Store
  private readonly followers = new Map<string, Set<Follower>>()
  private readonly hasFollowers = Latch.makeUnsafe()
  /** While this is false, each follower polls for itself. */
  private isWatching = false

  /** A page of each recent chat that has events. The search for the last page begins there. */
  private readonly lastPages = new Map<string, number>()

  constructor(log: Store) {
    this.log = log
  }

  private page(chat: string, page: number): Stored<ReadonlyArray<ChatEvent>> {
    const mailbox = eventPageOf(chat, page)
    return this.log.mail(mailbox).pipe(
      Effect.flatMap((mail) => eventsIn(mailbox, mail)),
      Effect.map((events) => events.map(({ number, value }) => ({ ...value, cursor: number })))
    )
  }

  /** How many pages have events. */
  private pages(chat: string): Stored<number> {
    const has = (count: number) => Effect.map(this.page(chat, count - 1), (events) => events.length > 0)
    return Effect.gen({ self: this }, function* () {
      const known = (this.lastPages.get(chat) ?? -1) + 1
      let [low, high] = [known, known + 1]
      while (yield* has(high)) [low, high] = [high, high * 2 - known]
      while (high - low > 1) {
        const middle = (low + high) >> 1
        if (yield* has(middle)) low = middle
        else high = middle
      }
      this.remember(chat, low - 1)
      return low
    })
  }

  private remember(chat: string, page: number): void {
    const { lastPages } = this
    lastPages.delete(chat)
    lastPages.set(chat, page)
    if (lastPages.size > maxRemembered) lastPages.delete(lastPages.keys().next().value!)
  }

  /** The last events, back to a page for which `isEnough` holds. */
  tail(chat: string, isEnough: (events: ReadonlyArray<ChatEvent>) => boolean): Stored<ReadonlyArray<ChatEvent>> {
    return Effect.gen({ self: this }, function* () {
      let events: ReadonlyArray<ChatEvent> = []
      for (let page = (yield* this.pages(chat)) - 1; page >= 0; page--) {
        events = [...(yield* this.page(chat, page)), ...events]
        if (isEnough(events)) break
      }
      return events
    })
  }

  /** Stores an event, unless its cursor is taken ("One event per cursor"). Call `announce` afterwards. */
  put(chat: string, cursor: number, draft: Draft): Stored<boolean> {
    return this.log.post(eventPageOf(chat, pageAfter(cursor - 1)), record(`event ${cursor}`, draft))
  }

  /** Wakes the followers in this process. */
  announce(chat: string): void {
    for (const { hasNews } of this.followers.get(chat) ?? []) hasNews.openUnsafe()
  }

  /** The events after a cursor, up to the end of their page. */
  after(chat: string, cursor: number): Stored<ReadonlyArray<ChatEvent>> {
    return Effect.map(this.page(chat, pageAfter(cursor)), (events) => events.filter((event) => event.cursor > cursor))
  }

  /** All stored events after a cursor. */
  all(chat: string, after: number): Stored<ReadonlyArray<ChatEvent>> {
    return Effect.gen({ self: this }, function* () {
      const all: Array<ChatEvent> = []
      for (;;) {
        const events = yield* this.after(chat, all.at(-1)?.cursor ?? after)
        if (events.length === 0) return all
        all.push(...events)
      }
    })
  }

  /** Looks for news on behalf of all followers until the scope closes, if the log can do that ("One query for all who wait"). */
  watch(): Effect.Effect<void, never, Scope.Scope> {
    const peek = (this.log as { readonly [PeekKey]?: Peek })[PeekKey]
    if (peek === undefined) return Effect.void
    const wakeAll = Effect.sync(() => this.followers.forEach((_, chat) => this.announce(chat)))
    const look = Effect.suspend(() => {
      const names: Array<MailName> = []
      for (const [chat, followers] of this.followers) {
        const cursors = new Set([...followers].flatMap(({ waitsAt }) => waitsAt ?? []))
        if (cursors.size > 0) names.push([controlOf(chat), deleted.question])
        for (const at of cursors) names.push([eventPageOf(chat, pageAfter(at)), `event ${at + 1}`])
      }
      return Effect.matchEffect(peek(names), {
        // each follower then meets the error itself
        onFailure: () => wakeAll,
        onSuccess: (found) => Effect.sync(() => found.forEach(([mailbox]) => this.announce(mailbox.split("#")[0]!)))
      })
    })
    this.isWatching = true
    const stop = Effect.suspend(() => ((this.isWatching = false), wakeAll))
    const round = this.hasFollowers.await.pipe(Effect.andThen(Effect.sleep(poll)), Effect.andThen(look))
    return Effect.andThen(
      Effect.forkScoped(Effect.forever(round)),
      Effect.addFinalizer(() => stop)
    )
  }

  /** Ends when the chat is deleted. */
  follow(chat: string, after: number): Stream.Stream<ChatEvent, Log.LogError> {
    const subscribe = Effect.acquireRelease(
      Effect.sync(() => {
        const follower: Follower = { hasNews: Latch.makeUnsafe(), waitsAt: undefined }
        this.followers.set(chat, (this.followers.get(chat) ?? new Set()).add(follower))
        this.hasFollowers.openUnsafe()
        return follower
      }),
      (follower) =>
        Effect.sync(() => {
          const all = this.followers.get(chat)!
          all.delete(follower)
          if (all.size === 0) this.followers.delete(chat)
          if (this.followers.size === 0) this.hasFollowers.closeUnsafe()
        })
    )
    const next = (follower: Follower) => (cursor: number) =>
      Effect.gen({ self: this }, function* () {
        const { hasNews } = follower
        hasNews.closeUnsafe()
        const events = yield* this.after(chat, cursor)
        if (events.length === 0) {
          if (yield* isDeleted(this.log, chat)) return [events, Option.none<number>()] as const
          follower.waitsAt = cursor
          yield* this.isWatching ? hasNews.await : Effect.timeoutOption(hasNews.await, poll)
          follower.waitsAt = undefined
        }
        return [events, Option.some(events.at(-1)?.cursor ?? cursor)] as const
      })
    return Stream.unwrap(Effect.map(subscribe, (follower) => Stream.paginate(after, next(follower))))
  }

  /** Call this when the chat has been removed. */
  forget(chat: string): void {
    this.lastPages.delete(chat)
  }
}
