/** Ends the process of a job at every stored tick, and judges each story. */
import { type Fault, judge, kinds } from "./judge.ts"
import { Machine } from "./machine.ts"
import { type Ending, play } from "./play.ts"
import { obeys, type Program } from "./programs.ts"

export interface Swept {
  readonly stories: number
  /** The worst first. */
  readonly faults: ReadonlyArray<Fault & { readonly endings: ReadonlyArray<Ending> }>
}

/** Each tick gets a kill, every third also a deploy, and every fourth also two kills in a row. */
const endingsAt = (tick: number, seed: number): ReadonlyArray<ReadonlyArray<Ending>> => {
  const all: Array<ReadonlyArray<Ending>> = [[`kill${tick}`]]
  if ((tick + seed) % 3 === 0) all.push([`deploy${tick}`])
  if ((tick + seed) % 4 === 0) all.push([`kill${tick}`, `kill${(tick * 7 + seed) % 6}`])
  return all
}

/** Replaces the timers of this thread until it has ended. */
export const sweep = async (program: Program, seed: number): Promise<Swept> => {
  const machine = new Machine()
  const restore = machine.install()
  try {
    const whole = await play(machine, program, seed, [])
    const ticks = whole.result._tag === "hang" ? 0 : whole.before.ticks
    const plans = [[], ...Array.from({ length: ticks }, (_, tick) => endingsAt(tick, seed)).flat()]
    const faults: Array<Swept["faults"][number]> = []
    for (const endings of plans) {
      const story = endings.length === 0 ? whole : await play(machine, program, seed, endings)
      const fault = judge(story, whole, obeys(program))
      if (fault !== undefined) faults.push({ ...fault, endings })
    }
    await machine.restart(0, false)
    return { stories: plans.length, faults: faults.sort((x, y) => kinds.indexOf(x.kind) - kinds.indexOf(y.kind)) }
  } finally {
    restore()
  }
}
