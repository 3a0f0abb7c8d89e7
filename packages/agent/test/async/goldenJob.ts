/**
 * The job of `golden/0.10.0/async.json`, which was handed over after 30 seconds.
 */
import { Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { call, mailTo, stop, type World } from "./world.ts"

export const goldenJob = (w: World, log: Log.Log) => {
  const tools = [w.read("fast", 1), w.read("slow", 100), w.write("old", 100), w.mail(10)]
  const steps = [
    [call("fast"), call("slow"), call("old"), mailTo("mail")],
    [stop("old"), mailTo("again")]
  ]
  const job = Session.resumable(w.agent(tools, steps), "golden")
  return Effect.provideService(job, Log.Current, log)
}
