/**
 * The one way in which the service reaches the application's `services`, `tools` and `instructions`. An `AppRunner` owns
 * the services that one run of a chat, or of a background call, has made.
 *
 * A *user* (`Current`) is a chat's id with its owner, and the JSON context of a message.
 *
 * - **No substitute.** If a function fails, its caller never continues, and `raceWithFailure` interrupts the run,
 *   which hands the session over. So no call starts, and none is given up.
 * - **Bounded.** A function gets `setupTimeout`, and a stop cuts that short.
 */
import { RemadeServices } from "@toolscope/core/internal/shared/chats"
import { logWarning } from "@toolscope/core/internal/shared/mistakes"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Data from "effect/Data"
import * as Deferred from "effect/Deferred"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import type * as Scope from "effect/Scope"
import type { Instructions } from "../../loop/chat/chatHooks.ts"
import type { Options } from "../../options/agent.ts"
import type { Current, Settings } from "../../options/chat.ts"
import { isToolkit } from "../../provider/ai.ts"
import { CurrentChat } from "./current.ts"

type Services = Context.Context<never>

/**
 * The application's function for `option` has failed, timed out or been stopped, while it ran for the chat in `user`.
 */
export class UserFailure extends Data.TaggedError("UserFailure")<{
  readonly option: string
  readonly cause: unknown
  readonly user: Current
}> {
  /** The cause may hold anything, and clients read this. */
  override get message(): string {
    return `the application's ${this.option} could not be made: see the log of the server`
  }
}

/** The cause of a failure if a stop has cut the function short. */
export const chatStoppedError: Error = new Error("the chat was stopped")

/** The part of an `AppRunner` on which `createChats` builds. */
export interface Application {
  /** Whether a call waits that would be given up if its tool were missing. */
  readonly hasCallsAtStake: boolean
  /** The tools of those calls, if we know them. */
  readonly toolsAtStake?: ReadonlyArray<string> | undefined
  /** The seconds that a function gets. */
  readonly setupLimit: number
  /** Runs a function while calls may be running. A handover would cut those off, so we first repeat it in place. */
  readonly insist: <A>(option: string, effect: Effect.Effect<A, unknown>) => Effect.Effect<A>
}

export const Application: Context.Reference<Application> = Context.Reference<Application>(
  "@toolscope/agent/Application",
  {
    defaultValue: () => ({
      hasCallsAtStake: false,
      setupLimit: defaultTimeoutSeconds,
      insist: (_, effect) => Effect.orDie(effect)
    })
  }
)

export interface AppRunner {
  /**
   * Builds the user's services. Returns the same object while the context stays equal. Pass `"besideCalls"` while calls
   * may be running, to retry a failure in place.
   */
  readonly services: (context: Current["context"], when?: "besideCalls") => Effect.Effect<Services>
  /** The services that were already built for this user. */
  readonly findServices: (user: Current) => Services | undefined
  /**
   * Runs the application's function for the named option, with a time limit. If it fails, never returns ("No
   * substitute").
   */
  readonly runAppFunction: <A, R>(option: string, effect: Effect.Effect<A, unknown, R>) => Effect.Effect<A, never, R>
  /** Bounds the Effect that lists the tools. */
  readonly withBoundedTools: <O extends Pick<Options<any>, "tools">>(options: O) => O
  readonly instructions: (services: Services) => Effect.Effect<Instructions>
  /** Waits for a callback, which may continue when its time is over. */
  readonly awaitCallback: (callback: Promise<void>) => Effect.Effect<void>
  /**
   * Runs an effect outside the job. Inside, every pause and fan-out of the effect would become a part of the job's log.
   */
  readonly outsideJob: <A, E>(effect: Effect.Effect<A, E, Scope.Scope>) => Effect.Effect<A, E>
  /** From now on, `services` and `instructions` run with these limits. They run outside the job, so they would not inherit them. */
  readonly setLimits: (limits: Services) => void
  /** Runs `run`, and interrupts it with a `UserFailure` as soon as a function of the application fails. */
  readonly raceWithFailure: <A, E, R>(run: Effect.Effect<A, E, R>) => Effect.Effect<A, E | UserFailure, R>
}

export interface AppRunnerOptions extends Omit<Current, "context"> {
  /** Whether a call waits that would be given up if its tool were missing. */
  readonly hasCallsAtStake: boolean
  readonly toolsAtStake?: ReadonlyArray<string>
  /** Ends when a stop should no longer wait for a function. */
  readonly untilStopped: Effect.Effect<void>
}

const defaultTimeoutSeconds = 30

/** While calls run, a function must end before the core denies the call that waits for it. */
const secondsBesideCalls = 25

/** The services live as long as the scope. */
export const openAppRunner = Effect.fnUntraced(function* (
  { instructions, services: makeLayer, setupTimeout }: Pick<Settings, "instructions" | "services" | "setupTimeout">,
  { hasCallsAtStake, id, owner, toolsAtStake, untilStopped }: AppRunnerOptions
): Effect.fn.Return<AppRunner, never, Scope.Scope> {
  const outerServices = yield* Effect.context<Scope.Scope>()
  const scope = yield* Effect.scope
  const setupLimit = setupTimeout === undefined ? defaultTimeoutSeconds : Duration.toSeconds(setupTimeout)
  const firstFailure = Deferred.makeUnsafe<never, UserFailure>()
  const servicesByUser = new Map<Current, Services>()
  let latestUser: Current = { id, owner, context: undefined }
  let limits: Services = Context.empty()

  const outsideJob: AppRunner["outsideJob"] = (effect) =>
    Effect.acquireUseRelease(
      Effect.sync(() => Effect.runForkWith(outerServices)(effect)),
      Fiber.join,
      Fiber.interrupt
    )

  /** Fails after the time limit, or at a stop. Does not wait for a function that ignores its interruption. */
  const withTimeLimit = <A, R>(effect: Effect.Effect<A, unknown, R>, seconds: number): Effect.Effect<A, unknown, R> => {
    const timeout = Effect.andThen(Effect.sleep(seconds * 1_000), () =>
      Effect.fail(new Error(`no answer within ${seconds} seconds`))
    )
    return Effect.acquireUseRelease(
      Effect.forkDetach(effect, { startImmediately: true }),
      (fiber): Effect.Effect<A, unknown> =>
        // A function that has ended at once needs no race.
        fiber.pollUnsafe() ??
        outsideJob(
          Effect.raceAllFirst([Fiber.join(fiber), timeout, Effect.andThen(untilStopped, Effect.fail(chatStoppedError))])
        ),
      (fiber) => Effect.sync(() => fiber.interruptUnsafe())
    )
  }

  const runAppFunction = <A, R>(
    option: string,
    effect: Effect.Effect<A, unknown, R>,
    seconds = setupLimit
  ): Effect.Effect<A, never, R> =>
    Effect.catchCause(withTimeLimit(effect, seconds), (cause) => {
      const failure = new UserFailure({ option, cause: Cause.squash(cause), user: latestUser })
      return Effect.andThen(Deferred.fail(firstFailure, failure), Effect.interruptible(Effect.never))
    })

  /**
   * Retries a function once a second, for at most `secondsBesideCalls`. For use while calls may be running, which the
   * handover after a failure would cut off.
   */
  const runWithRetries: Application["insist"] = (option, effect) =>
    Effect.flatMap(Effect.context(), (callerServices) => {
      const singleAttempt = Effect.sandbox(Effect.setContext(effect, callerServices))
      const withRetries = Effect.retry(singleAttempt, { schedule: Schedule.spaced("1 second"), times: 20 })
      return runAppFunction(option, outsideJob(Effect.mapError(withRetries, Cause.squash)), secondsBesideCalls)
    })
  const application = Context.make(Application, { hasCallsAtStake, insist: runWithRetries, setupLimit, toolsAtStake })

  /** The layer gets a memo of its own, or two users would share the services of a layer that is defined once. */
  const buildLayer = (user: Current, baseServices: Services): Effect.Effect<Services, unknown> =>
    Effect.suspend(() => Layer.buildWithMemoMap(makeLayer!(user), Layer.makeMemoMapUnsafe(), scope)).pipe(
      Effect.map((built) =>
        Context.merge(Context.omit(Layer.CurrentMemoMap)(built), Context.add(baseServices, RemadeServices, built))
      ),
      Effect.provideContext(Context.merge(baseServices, limits) as Context.Context<any>),
      outsideJob
    )

  const services: AppRunner["services"] = (context, when) =>
    Effect.suspend(() => {
      const cachedUser = [...servicesByUser.keys()].find((user) => Equal.equals(user.context, context))
      if (cachedUser !== undefined) return Effect.succeed(servicesByUser.get(cachedUser)!)
      const user = (latestUser = { id, owner, context })
      const baseServices: Services = Context.add(application, CurrentChat, user)
      // `when` is `"besideCalls"` if calls may be running.
      const runOption: Application["insist"] = when === undefined ? runAppFunction : runWithRetries
      const buildServices =
        makeLayer === undefined ? Effect.succeed(baseServices) : runOption("services", buildLayer(user, baseServices))
      return Effect.tap(buildServices, (builtServices) => Effect.sync(() => servicesByUser.set(user, builtServices)))
    })

  return {
    runAppFunction,
    services,
    findServices: (user) => servicesByUser.get(user),
    withBoundedTools: (options) => {
      const tools: unknown = options.tools
      return Effect.isEffect(tools) && !isToolkit(tools)
        ? { ...options, tools: runAppFunction("tools", tools) }
        : options
    },
    instructions: (baseServices) => {
      if (typeof instructions !== "function") return Effect.succeed(instructions)
      const writeInstructions = Effect.suspend(() => {
        const text = instructions(Context.get(baseServices, CurrentChat)!)
        return Effect.isEffect(text) ? text : Effect.succeed(text)
      })
      return runAppFunction(
        "instructions",
        outsideJob(Effect.provideContext(writeInstructions, Context.merge(baseServices, limits)))
      )
    },
    awaitCallback: (callback) =>
      Effect.catch(
        withTimeLimit(
          Effect.promise(() => callback),
          defaultTimeoutSeconds
        ),
        (why) => logWarning(`the chat ${id} no longer waits for a callback: ${String(why)}`)
      ),
    outsideJob,
    setLimits: (newLimits) => {
      limits = newLimits
    },
    raceWithFailure: (run) =>
      Effect.raceFirst(
        run,
        Effect.tapError(Deferred.await(firstFailure), () => Effect.yieldNow)
      )
  }
})
