/**
 * Lets a job learn with one read that it has succeeded, and return its result without a write. `LateOwner` owns the takeover that such a
 * replay may still need, as after a deploy has lengthened the job.
 *
 * - **Only a writer takes over.** The replay owns nothing until it appends, flushes, or touches its mailbox.
 * - **Nothing came in between.** If the log has changed by then, the replay counts as replaced, and leaves the other owner alone.
 * - **Somebody continues.** If the log grows during the takeover, that owner is already replaced. So this run must begin again.
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type { Json } from "effect/Schema"
import { type Load, type Log, LogError, type Mail, type Opened, Replaced } from "../../Log.ts"
import { shortcutsOf } from "./shortcuts.ts"

export interface Glanced {
  readonly ticks: ReadonlyArray<Json>
  /** Whether anything waits in the mailbox, or holds the session. */
  readonly hasMail: boolean
}

export type Glance = (session: string) => Effect.Effect<Glanced, LogError>

/** A property of both `open` and `read`, so that a wrapper of either is never bypassed. */
export const GlanceKey: unique symbol = Symbol.for("@toolscope/core/Log/glance")

const glanceIn = (load: Load<unknown> & { readonly [GlanceKey]?: Glance }): Glance | undefined =>
  shortcutsOf(load)[GlanceKey]

export const glanceOf = ({ open, read }: Log): Glance | undefined => glanceIn(open) && glanceIn(read)

type Fork = <A, E>(effect: Effect.Effect<A, E>) => Fiber.Fiber<A, E>

/** Stands for `log.open` of a session that had these ticks just now. */
export class LateOwner implements Opened {
  readonly ticks: ReadonlyArray<Json>
  readonly flush: Opened["flush"] = this.asOwner(({ flush }) => flush)
  readonly mail: Opened["mail"] = this.asOwner(({ mail }) => mail)
  /** See "Somebody continues". */
  mustRepeat = false
  private readonly log: Log
  private readonly session: string
  private readonly fork: Fork
  private readonly early: Array<Json> = []
  private taking: Fiber.Fiber<Opened, LogError> | undefined
  private owned: Opened | undefined

  constructor(log: Log, session: string, ticks: ReadonlyArray<Json>, fork: Fork) {
    this.log = log
    this.session = session
    this.ticks = ticks
    this.fork = fork
  }

  append(tick: Json): void {
    if (this.owned !== undefined) return this.owned.append(tick)
    this.early.push(tick)
    this.takeOver()
  }

  drop(mail: Mail, isUsed: boolean): Effect.Effect<void, LogError> {
    return this.asOwner((opened) => opened.drop(mail, isUsed))
  }

  private asOwner<A>(use: (opened: Opened) => Effect.Effect<A, LogError>): Effect.Effect<A, LogError> {
    return Effect.suspend(() => Effect.flatMap(Fiber.join(this.takeOver()), use))
  }

  private takeOver(): Fiber.Fiber<Opened, LogError> {
    const { log, session } = this
    const opening = (now: ReadonlyArray<Json>) => (this.isUnchanged(now) ? log.open(session) : this.failAsReplaced())
    this.taking ??= this.fork(
      Effect.flatMap(Effect.flatMap(log.read(session), opening), (opened) => this.adopt(opened))
    )
    return this.taking
  }

  private adopt(opened: Opened): Effect.Effect<Opened, LogError> {
    this.mustRepeat = opened.ticks.length > this.ticks.length && this.isSameJob(opened.ticks)
    if (!this.isUnchanged(opened.ticks)) return this.failAsReplaced()
    for (const tick of this.early.splice(0)) opened.append(tick)
    this.owned = opened
    return Effect.succeed(opened)
  }

  /** The session may have been deleted, and begun anew. */
  private isSameJob(now: ReadonlyArray<Json>): boolean {
    return JSON.stringify(now[0]) === JSON.stringify(this.ticks[0])
  }

  private isUnchanged(now: ReadonlyArray<Json>): boolean {
    return now.length === this.ticks.length && this.isSameJob(now)
  }

  private failAsReplaced(): Effect.Effect<never, LogError> {
    return Effect.fail(new LogError({ reason: new Replaced({ session: this.session }) }))
  }
}
