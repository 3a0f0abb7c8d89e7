/**
 * The alarm of a schedule is a `ClusterCron`: one runner gets it at each time, also if it is overdue.
 *
 * A service may close the schedule of one customer, and build it again later. But Effect shuts the whole runner down when
 * the layer of an entity closes, and never registers that entity again. So the alarm's entity lasts as long as the runner.
 *
 * Opening and closing a schedule only changes whether the runner *serves* that entity's type. The cluster is not shown the
 * stored requests of a type that is not served (`served.ts`). So while its schedule is closed, the alarm stays stored,
 * as on a runner that lacks the schedule.
 */
import * as ClusterCron from "effect/cluster/ClusterCron"
import * as Entity from "effect/cluster/Entity"
import * as MessageRetention from "effect/cluster/MessageRetention"
import { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import type { Runner } from "../../Runner.ts"
import { Served, type ServedSchedule, serveType } from "../served.ts"

export const entityTypeOf = (name: string): string => `ClusterCron/toolscope/${name}`

/** Runs `schedule.onAlarm` at each time of `schedule.cron`, for as long as the layer is open. */
export const layerAlarm = (
  { cluster }: Runner["Service"],
  name: string,
  schedule: ServedSchedule
): Layer.Layer<never> => {
  const served = Context.get(cluster, Served)
  const sharding = Context.get(cluster, Sharding)
  const type = entityTypeOf(name)
  // The entity of an earlier layer sets the next alarms by the `Cron` object that it was given, so update that object.
  const cron = Object.assign(served.schedules.get(name)?.cron ?? schedule.cron, schedule.cron)
  served.schedules.set(name, { ...schedule, cron })

  const registerForGood: typeof sharding.registerEntity = (...parameters) =>
    Scope.provide(sharding.registerEntity(...parameters), served.runnerScope!)
  // look the schedule up at each alarm, because a later layer may have replaced it
  const execute = Effect.suspend(() => served.schedules.get(name)!.onAlarm)
  const serveWhileOpen = Effect.acquireRelease(serveType(type), () => served.registrationOf(type).close)
  const alarm = Layer.merge(
    ClusterCron.make({ name: `toolscope/${name}`, cron, execute, skipIfOlderThan: Duration.days(36_500) }),
    // Deletes the requests of alarms that have been handled, which would pile up. An overdue alarm is not among them.
    // This needs only the entity's type, and none of its RPCs.
    MessageRetention.make({ entity: Entity.make(type, []), retention: "1 hour" })
  )
  const services = Context.add(cluster, Sharding, { ...sharding, registerEntity: registerForGood })
  return Layer.effectDiscard(serveWhileOpen).pipe(Layer.provide(alarm), Layer.provide(Layer.succeedContext(services)))
}
