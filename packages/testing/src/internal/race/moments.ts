/**
 * The moments at which an actor can start or be interrupted: before a **step** of a fiber, at the **turn** between two tasks, and at a
 * **wait**, when nothing is ready. Before a step, its fiber can also pause.
 */
import type * as Scheduler from "effect/Scheduler"
import type { Actors } from "./actors.ts"
import { Call } from "./calls.ts"
import type { AnyFiber, Stage } from "./stage.ts"

export class Moments {
  private readonly stage: Stage
  private readonly actors: Actors
  private isOwnStep = false
  private readonly progressAt = { turn: 0, wait: 0 }
  /** Receives the task with which a pausing fiber would continue. */
  private pause: ((task: () => void) => void) | undefined

  constructor(stage: Stage, actors: Actors) {
    this.stage = stage
    this.actors = actors
  }

  /** The next step follows the user's own code. */
  markOwnStep(): void {
    this.isOwnStep = true
  }

  /** Returns `true` if the fiber must yield for the change. */
  atStep(fiber: AnyFiber): boolean {
    const { stage } = this
    const owner = stage.ownerOf(fiber)
    const rank = this.isOwnStep ? "own" : "library"
    this.isOwnStep = false
    owner.silentSince = undefined
    stage.progress++
    if (!stage.mayStrike) return false
    const moment = owner.nameNext("step")
    if (this.actors.reach(moment, rank)) return true
    const isInCall = owner instanceof Call
    const isEarlyInCall = isInCall && owner.pausesLeft-- > 0
    if (!stage.strikes(`pause at ${moment}`, isEarlyInCall ? "own" : rank)) return false
    // any step of a handler may stand for a query, but other fibers only lose their turn
    const millis = isInCall ? stage.settings.delayMillis : 0
    this.pause = (task) => stage.delay(`${owner.words} paused`, stage.locate(fiber), task, millis)
    return true
  }

  /** Returns `true` if the change strikes. A moment counts only if the program has done something since the last of its kind. */
  at(kind: "turn" | "wait"): boolean {
    const { stage } = this
    if (!stage.mayStrike || this.progressAt[kind] === stage.progress) return false
    this.progressAt[kind] = stage.progress
    return this.actors.reach(`${kind} #${stage.background.count(kind)}`, kind === "wait" ? "own" : "library")
  }

  makeDispatcher(): Scheduler.SchedulerDispatcher {
    const dispatcher = this.stage.world.scheduler.makeDispatcher()
    const scheduleTask = (task: () => void, priority: number): void => {
      const { pause } = this
      this.pause = undefined
      if (pause === undefined) dispatcher.scheduleTask(task, priority)
      else pause(task)
    }
    return { ...dispatcher, scheduleTask }
  }
}
