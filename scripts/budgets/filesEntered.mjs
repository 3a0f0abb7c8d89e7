// Finds the source files of the core in which a function runs. Start Node with `--conditions=@toolscope/source`.
import { Contract, Fanout, Plan, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { Session } from "node:inspector/promises"

const coreSource = "/packages/core/src/"

const profiler = new Session()
profiler.connect()
await profiler.post("Profiler.enable")
await profiler.post("Profiler.startPreciseCoverage", { callCount: true, detailed: false })

/** Runs the Effect a few times first, so that work which a process does only once does not count. */
const listFilesEntered = async (effect) => {
  for (let run = 0; run < 3; run++) await Effect.runPromise(effect)
  // taking the counts resets them
  await profiler.post("Profiler.takePreciseCoverage")
  await Effect.runPromise(effect)
  const { result: files } = await profiler.post("Profiler.takePreciseCoverage")
  return files
    .filter(({ functions, url }) => url.includes(coreSource) && functions.some(({ ranges }) => ranges[0].count > 0))
    .map(({ url }) => url.split(coreSource)[1])
    .toSorted()
}

const makeRead = (name, handler) => Tool.make(name, { contract: Contract.readOnly, handler })
const Answer = makeRead("answer", () => Effect.succeed(1))
const Hang = makeRead("hang", () => Effect.never)

/** One `Fanout.run` in which two reads race, and the loser is stopped. */
export const listFilesOfRace = () =>
  listFilesEntered(
    Effect.suspend(() => Fanout.run(Plan.firstSuccess({ answer: Plan.call(Answer), hang: Plan.call(Hang) })))
  )
