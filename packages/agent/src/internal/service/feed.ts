/**
 * The stored events of chats. Any process may append and follow.
 *
 * - **One event per cursor.** A writer that loses the race for a cursor tries the next, so cursors have no gaps.
 * - **Stored first.** Followers see only stored events, so a cursor means the same after a crash.
 */
import type { Log } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import type { Store } from "../options/host.ts"
import type { ChatEvent } from "./chatEvent.ts"
import { isDeleted, numbered, record, type Stored } from "./records.ts"

/** An event that has no cursor yet. */
export type Draft = ChatEvent extends infer E ? (E extends ChatEvent ? Omit<E, "cursor"> : never) : never

/** Events per mailbox. A follower reads only the last page. Stored chats depend on this number. */
const pageSize = 64
/** Other processes do not notify us. */
const poll = "250 millis"
/** How many chats `lastPages` remembers. */
const maxRemembered = 10_000

const mailboxOf = (chat: string, page: number) => `${chat}#events-${page}`
const pageAfter = (cursor: number) => Math.floor(cursor / pageSize)

/** A later release may store events and fields that we do not know. Clients get them as they are. */
const eventsIn = numbered(
  "event",
  Schema.declare((u): u is Draft => Predicate.isObject(u) && Predicate.isString(u["_tag"]), { expected: "an event" })
)

export class Feed {
  private readonly log: Store
  private readonly followers = new Map<string, Set<Latch.Latch>>()

  /** A page of each recent chat that has events. The search for the last page begins there. */
  private readonly lastPages = new Map<string, number>()

  constructor(log: Store) {
    this.log = log
  }

  private page(chat: string, page: number): Stored<ReadonlyArray<ChatEvent>> {
    const mailbox = mailboxOf(chat, page)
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

  /** Stores an event at the first free cursor after `after`, and returns that cursor ("One event per cursor"). */
  append(chat: string, after: number, draft: Draft): Stored<number> {
    return Effect.flatMap(
      this.log.post(mailboxOf(chat, pageAfter(after)), record(`event ${after + 1}`, draft)),
      (isFirst) => {
        if (!isFirst) return this.append(chat, after + 1, draft)
        for (const hasNews of this.followers.get(chat) ?? []) hasNews.openUnsafe()
        return Effect.succeed(after + 1)
      }
    )
  }

  /** Ends when the chat is deleted. */
  follow(chat: string, after: number): Stream.Stream<ChatEvent, Log.LogError> {
    const subscribe = Effect.acquireRelease(
      Effect.sync(() => {
        const hasNews = Latch.makeUnsafe()
        this.followers.set(chat, (this.followers.get(chat) ?? new Set()).add(hasNews))
        return hasNews
      }),
      (hasNews) =>
        Effect.sync(() => {
          const all = this.followers.get(chat)!
          all.delete(hasNews)
          if (all.size === 0) this.followers.delete(chat)
        })
    )
    const next = (hasNews: Latch.Latch) => (cursor: number) =>
      Effect.gen({ self: this }, function* () {
        hasNews.closeUnsafe()
        const events = (yield* this.page(chat, pageAfter(cursor))).filter((event) => event.cursor > cursor)
        if (events.length === 0) {
          if (yield* isDeleted(this.log, chat)) return [events, Option.none<number>()] as const
          yield* Effect.timeoutOption(hasNews.await, poll)
        }
        return [events, Option.some(events.at(-1)?.cursor ?? cursor)] as const
      })
    return Stream.unwrap(Effect.map(subscribe, (hasNews) => Stream.paginate(after, next(hasNews))))
  }

  /** Removes the last page first, so that a repetition after a crash finds the rest. */
  remove(chat: string): Stored<void> {
    return Effect.gen({ self: this }, function* () {
      for (let page = (yield* this.pages(chat)) - 1; page >= 0; page--) yield* this.log.remove(mailboxOf(chat, page))
      this.lastPages.delete(chat)
    })
  }
}
