/**
 * Reads the stories of stored sessions. A page asks for the same ones every second, so we replay a session only if its
 * ticks or mailboxes have changed.
 */
import type { ProgramJob } from "@toolscope/cluster/internal/shared/programJob"
import type { Inbox, Log } from "@toolscope/core"
import { backgroundSessionsIn, chatOf, findChatOwner, readControlMailbox } from "@toolscope/core/internal/shared/chats"
import { inboxMailboxOf, readRecords } from "@toolscope/core/internal/shared/inbox"
import { withoutRound } from "@toolscope/core/internal/shared/rounds"
import type { Tick } from "@toolscope/core/internal/shared/runners"
import { findAwaitedNow } from "@toolscope/core/internal/shared/signals"
import { entryAsOf, isScheduledForLater, type Facts, readFacts } from "@toolscope/core/internal/shared/story"
import type { SqlLog } from "@toolscope/durable"
import { make, type Status, type Story } from "@toolscope/trace/internal/shared/story"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type { Json } from "effect/Schema"
import { hostname } from "node:os"
import { afterExpiries, inQueue, type JobState, readJobState, statusOfJob } from "./jobWaits.ts"
import { isAlive, type Progress, progressOf, stateOf, type Summary } from "./summary.ts"

export interface Told extends SqlLog.StoredSession {
  readonly story: Story
  readonly state: Summary["state"]
  /** Absent for a chat. */
  readonly job: JobState | undefined
  /** Never green while an entry is open. */
  readonly status: Status
  /** Open and closed, including those of a chat's background calls. */
  readonly entries: ReadonlyArray<Inbox.Entry>
  /** The sessions of those background calls. */
  readonly background: ReadonlyArray<string>
  readonly owner: string | undefined
  readonly isOwnedBy: Facts["isOwnedBy"]
  /** Present for the job of a `Program`. */
  readonly program: ProgramJob | undefined
  /** How many rounds of its job have come before it. */
  readonly earlierRounds: number
  readonly awaitedChildren: ReadonlyArray<string>
  /** Its own calls of tools with `once`. */
  readonly claiming: Facts["claiming"]
}

export const states: { readonly [S in Summary["state"]]: Status } = {
  running: { tone: "mark", words: "Running" },
  suspended: { tone: "mark", words: "Waiting" },
  unfinished: { tone: "bad", words: "Unfinished" },
  succeeded: { tone: "ok", words: "Succeeded" },
  failed: { tone: "bad", words: "Failed" },
  interrupted: { tone: "stop", words: "Interrupted" },
  refused: { tone: "bad", words: "Refused" }
}

const pastRoundStatus: Status = { tone: "stop", words: "Past round" }

export const isPastRound = (id: string): boolean => withoutRound(id) !== id

/** The log has only a digest of a job's owner. That owner derives from the input, and is usually a value in it. */
const findOwnerIn = (input: Json | undefined, isOwnedBy: Facts["isOwnedBy"]): string | undefined => {
  if (typeof input !== "object" || input === null) return isOwnedBy(String(input)) ? String(input) : undefined
  const owners = Object.values(input)
    .slice(0, 20)
    .map((value: Json) => findOwnerIn(value, isOwnedBy))
  return owners.find((owner) => owner !== undefined)
}

interface Replayed {
  readonly ticks: ReadonlyArray<Tick>
  readonly awaitedChildren: ReadonlyArray<string>
  readonly sign: string
  readonly facts: Facts
  readonly progress: Progress
  readonly job: JobState | undefined
  last?: { readonly sign: string; readonly story: Story }
}

/** How many events we remember, over all sessions. */
const maxEvents = 200_000

export class Stories {
  readonly log: SqlLog.PagedLog
  /** The least recently used comes first. */
  private readonly known = new Map<string, Replayed>()
  private events = 0

  constructor(log: SqlLog.PagedLog) {
    this.log = log
  }

  private remember(id: string, replayed: Replayed): Replayed {
    const forget = (id: string) => {
      this.events -= this.known.get(id)?.facts.events.length ?? 0
      this.known.delete(id)
    }
    forget(id)
    for (const oldest of this.known.keys()) {
      if (this.events <= maxEvents) break
      forget(oldest)
    }
    this.known.set(id, replayed)
    this.events += replayed.facts.events.length
    return replayed
  }

  private replay(id: string): Effect.Effect<Replayed, Log.LogError> {
    return Effect.gen({ self: this }, function* () {
      const { log } = this
      const known = this.known.get(id)
      const mail = [yield* log.mail(id), yield* log.mail(inboxMailboxOf(id))] as const
      if (known !== undefined && known.ticks.length > 0 && log.read.without !== undefined) {
        // the last tick tells a session from an earlier one of the same id
        const rest = yield* log.read.without(id, { from: 0, to: known.ticks.length - 1 })
        if (JSON.stringify([mail, rest]) === known.sign) return this.remember(id, known)
      }
      const { ticks: storedTicks, ...facts } = yield* readFacts(log, id)
      const ticks = storedTicks as unknown as ReadonlyArray<Tick>
      const progress = yield* progressOf(log, id, storedTicks)
      const entries = facts.rows.map(({ entry }) => entry)
      const job = yield* readJobState(log, id, { ticks, mail: mail[0], entries })
      const awaited =
        job?.canStop === true ? findAwaitedNow(id, ticks, mail[0], yield* readRecords(log, id)) : undefined
      return this.remember(id, {
        job,
        ticks,
        awaitedChildren: awaited?.children ?? [],
        sign: JSON.stringify([mail, ticks.slice(-1)]),
        facts,
        progress
      })
    })
  }

  /** The records of the chat service about this session. */
  control(id: string): Effect.Effect<Pick<Told, "background" | "owner">, Log.LogError> {
    const chat = chatOf(id)
    return Effect.map(readControlMailbox(this.log, chat), (control) => ({
      owner: findChatOwner(control),
      background: chat === id ? backgroundSessionsIn(chat, control) : []
    }))
  }

  program(id: string, ticks?: ReadonlyArray<Tick>): Effect.Effect<ProgramJob | undefined, Log.LogError> {
    const load = Effect.promise(() => import("@toolscope/cluster/internal/shared/programJob"))
    return Effect.flatMap(load, ({ readProgramJob }) => readProgramJob(this.log, id, ticks))
  }

  tell(session: SqlLog.StoredSession): Effect.Effect<Told, Log.LogError> {
    return Effect.gen({ self: this }, function* () {
      const now = yield* Clock.currentTimeMillis
      const entriesOf = ({ facts }: Replayed) =>
        facts.rows.flatMap((row) => (isScheduledForLater(row, now) ? [] : [entryAsOf(row, now)]))
      const replayed = yield* this.replay(session.id)
      const control = yield* this.control(session.id)
      const others = yield* Effect.forEach(control.background, (id) => this.replay(id))
      // an application may mount the console in the process that runs its sessions
      const isOurs = session.pid === process.pid && session.host === hostname()
      const state = stateOf(session, replayed.progress, isOurs || isAlive(session))
      const entries = [replayed, ...others].flatMap(entriesOf)
      const sign = JSON.stringify([state, entries])
      if (replayed.last?.sign !== sign)
        replayed.last = { sign, story: make(session.id, replayed.facts, entries, state === "running") }
      const program = replayed.job?.isServed === true ? yield* this.program(session.id, replayed.ticks) : undefined
      const job = replayed.job && inQueue(afterExpiries(replayed.job, entries), program)
      const status = statusOfJob(job, entries) ?? (isPastRound(session.id) ? pastRoundStatus : states[state])
      return {
        ...session,
        ...control,
        owner: control.owner ?? (program && findOwnerIn(program.input, replayed.facts.isOwnedBy)),
        earlierRounds: replayed.ticks[0]?.round?.number ?? 0,
        awaitedChildren: replayed.awaitedChildren,
        isOwnedBy: replayed.facts.isOwnedBy,
        program,
        story: replayed.last.story,
        state,
        job,
        status,
        entries,
        claiming: replayed.facts.claiming
      }
    })
  }

  find(id: string): Effect.Effect<Told | undefined, Log.LogError> {
    return Effect.flatMap(this.log.page({ id }), ([session]) =>
      session === undefined ? Effect.undefined : this.tell(session)
    )
  }
}
