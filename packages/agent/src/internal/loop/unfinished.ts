/**
 * `Unfinished` owns the runs of one agent that have ended without an answer, and finds the one that a new run repeats.
 *
 * - **A retry continues.** `Effect.retry` and `ExecutionPlan` tell an attempt the error before it, which leads to its run.
 *   A timeout or `mapError` loses that error, so we also list the runs that have written, and match them by their origin.
 * - **A later job is no retry.** A listed run expires, unless it has an owner: a replay must decide as the first run did.
 * - **Never another's conversation.** The input and the services must be the same. If they differ in a retry of a run
 *   that has written, we can neither continue nor start again, and refuse.
 * - **One owner.** A run continues only in the atomic scope, attempt or stored program in which it began. Outside of it,
 *   its writes may have been undone, or a replay brings them back.
 */
import { errorsIn } from "@toolscope/core/internal/shared/agents"
import { Clock } from "effect/Clock"
import type * as Context from "effect/Context"
import * as ExecutionPlan from "effect/ExecutionPlan"
import type * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import { type Checkpoint, hasWritten } from "./checkpoint.ts"
import { otherData, otherService } from "./sameServices.ts"

/** One execution of the Effect that `agent.run` has returned, or one call of the agent. */
export interface Try {
  readonly effect: object
  readonly owner: object | undefined
  readonly task: string
  /** The place of a call in its plan. */
  readonly path?: string
  readonly fiber: Fiber.Fiber<unknown, unknown>
}

interface Left extends Omit<Try, "fiber"> {
  readonly checkpoint: Checkpoint
  readonly services: Context.Context<never>
  readonly fiberId: number
  readonly attempt: number
  readonly endedAt: number
  isTaken: boolean
}

export interface Found {
  readonly checkpoint: Checkpoint
  /** The key of the service that keeps the run from continuing. The refusal is a defect, which ends the retries. */
  readonly hindrance?: string
}

const maxListed = 1_000
/** A schedule hears of a failure within so many milliseconds. */
const recent = 60_000
const expiry = 5 * 60_000

/** True in a first attempt too. */
const isUnderRetry = ({ mapUnsafe }: Context.Context<never>): boolean =>
  mapUnsafe.has(Schedule.CurrentMetadata.key) || mapUnsafe.has(ExecutionPlan.CurrentMetadata.key)

export class Unfinished {
  private readonly byError = new WeakMap<object, Left>()
  private readonly byOwner = new WeakMap<object, ReadonlyArray<Left>>()

  leave({ effect, fiber, owner, task }: Try, checkpoint: Checkpoint, error: object | undefined): void {
    const { attempt } = fiber.getRef(Schedule.CurrentMetadata)
    const endedAt = fiber.getRef(Clock).currentTimeMillisUnsafe()
    const origin = { effect, task, owner, attempt, endedAt, services: fiber.context, fiberId: fiber.id }
    const left = { ...origin, checkpoint, isTaken: false }
    if (error !== undefined) this.byError.set(error, left)
    if (hasWritten(checkpoint)) this.byOwner.set(owner ?? this, [...this.listOf(owner), left].slice(-maxListed))
  }

  /** Returns `undefined` if this run starts afresh. */
  find({ effect, fiber, owner, path, task }: Try): Found | undefined {
    const isOfTask = ({ checkpoint: { call }, ...left }: Left) =>
      left.task === task && call?.path === path && call?.isSpare() !== true
    const services = fiber.context
    const retry = fiber.getRef(Schedule.CurrentMetadata)
    const named = errorsIn(retry.input)
      .flatMap((error) => this.byError.get(error) ?? [])
      .find((left) => !left.isTaken && left.owner === owner && isOfTask(left))
    if (named !== undefined) return this.take(named, otherData(named.services, services))

    const isRetried = ({ attempt, endedAt }: Left) =>
      attempt === retry.attempt - 1 && Math.abs(retry.now - endedAt) < recent
    const isRelated = (left: Left) =>
      owner !== undefined || left.effect === effect || left.fiberId === fiber.id || isRetried(left)
    const now = fiber.getRef(Clock).currentTimeMillisUnsafe()
    // an inner retry hides the outer one, each step of a plan counts anew, and an attempt may fail before its agent
    const since = retry.attempt > 0 ? retry.start : now
    const mayBeRetried = (left: Left) =>
      isUnderRetry(services) && isUnderRetry(left.services) && left.endedAt > since - recent
    const hasSameServices = (left: Left) => otherService(left.services, services) === undefined
    // `Effect.repeat` has a schedule too, but its input is no error
    const oldest = (retry.input instanceof Error ? since : now) - expiry
    const ofTask = this.listOf(owner).filter((left) => isOfTask(left) && (owner !== undefined || left.endedAt > oldest))
    const related = ofTask.filter(isRelated)
    const left =
      related.findLast(hasSameServices) ??
      ofTask.filter(mayBeRetried).findLast(hasSameServices) ??
      related.findLast((one) => isRetried(one) && otherData(one.services, services) === undefined)
    return left && this.take(left, otherService(left.services, services))
  }

  private take(left: Left, hindrance: string | undefined): Found | undefined {
    const { checkpoint, owner } = left
    if (hindrance !== undefined) return hasWritten(checkpoint) ? { checkpoint, hindrance } : undefined
    left.isTaken = true
    this.byOwner.set(owner ?? this, this.listOf(owner))
    return { checkpoint }
  }

  private listOf(owner: object | undefined): ReadonlyArray<Left> {
    return this.byOwner.get(owner ?? this)?.filter(({ isTaken }) => !isTaken) ?? []
  }
}
