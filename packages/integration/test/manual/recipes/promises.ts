/**
 * Runs a route that is written with promises, and its worker, inside a sweep. No public sweep does that: these entries start
 * fibers of their own, which know nothing of the simulated process. So we hand them its services, its clock and its log.
 */
import { Inbox, Log, Session } from "@toolscope/core"
import * as Promises from "@toolscope/promise"
import { makeSweepJob } from "@toolscope/promise/internal/shared/sweep"
import { Clock, Context, Effect, Layer, type Scope } from "effect"
import { inScope } from "../../../../promise/src/internal/asyncContext.ts"
import { coreTools } from "../../../../promise/src/internal/run/fanout.ts"
import { senderStorage, CurrentProcess } from "../../../../testing/src/internal/faults/process.ts"
import type { Recipe, World } from "./load.ts"

type Services = Context.Context<Log.Current | Scope.Scope>

class Route extends Context.Service<Route, (request: Request) => Promise<Response>>()("Route") {}

const entriesOn = (services: Services): object => {
  const log = Context.get(services, Log.Current)
  const run = Effect.runPromiseWith(services)
  const work = ({ onPerson, signal: _, tools, ...options }: any) => {
    const tell = (entry: Inbox.Entry) => Effect.promise(async () => onPerson(entry))
    const working = Inbox.work(log, coreTools(tools) as ReadonlyArray<never>, { ...options, onPerson: tell })
    return run(Effect.forkScoped(working as Effect.Effect<unknown, unknown>))
  }
  return {
    Date: { now: () => Context.get(services, Clock.Clock).currentTimeMillisUnsafe() },
    openLog: () => Promises.openLogFrom(Layer.succeed(Log.Current, log)),
    inboxOf: () => ({ work, close: (id: string, as: "notHappened") => run(Inbox.close(log, id, as)) }),
    runSession: (body: () => unknown, { signal, ...options }: any) => {
      const { program, tools } = makeSweepJob(body, options)
      return inScope(undefined, () => run(Session.run(program, { ...options, log, tools }), { signal }))
    }
  }
}

/** Starts the recipe's module, with its worker. */
export const layerOf = (recipe: Recipe, world: World): Layer.Layer<Route, never, Log.Current> =>
  Layer.effect(
    Route,
    Effect.gen(function* () {
      const services: Services = yield* Effect.context<Log.Current | Scope.Scope>()
      const { POST } = yield* Effect.promise(() => recipe.evaluate(world, entriesOn(services)))
      // the adapter runs its turns with the services of the enclosing scope
      const { signal } = new AbortController()
      const scope = { services, signal, owner: undefined, parent: undefined, hasSucceeded: false }
      // `execute` runs in the asynchronous context of its route, where the sweep must find the sender of a request
      const process = (yield* CurrentProcess)!
      const sender = {
        process,
        get work() {
          return [...process.runningWork].findLast(({ kind }) => kind === "handler")
        }
      }
      return (request: Request) => senderStorage.run(sender, () => inScope(scope, () => POST(request)))
    })
  )

export const post = (json: object): Effect.Effect<string, unknown, Route> =>
  Route.use((route) =>
    Effect.tryPromise(async (signal) => {
      const request = new Request("http://localhost", { method: "POST", body: JSON.stringify(json), signal })
      return (await route(request)).text()
    })
  )
