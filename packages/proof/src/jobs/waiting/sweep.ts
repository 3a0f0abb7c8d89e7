/** Plays a waiting job without a mishap, and then with downtime, stops and kills. Judges each story. */
import { makeDice } from "../dice.ts"
import { Machine } from "../machine.ts"
import { type Fault, judge } from "./judge.ts"
import { type Mishaps, play, type Tamper } from "./play.ts"
import { predict } from "./predict.ts"
import type { Program } from "./programs.ts"

export interface Swept {
  readonly stories: number
  readonly faults: ReadonlyArray<Fault & { readonly mishaps: Mishaps }>
}

/** Waits end near multiples of 20 minutes, so downtime and stops begin between those, while the job rests. */
const drawMishaps = (program: Program, seed: number, ticks: number): ReadonlyArray<Mishaps> => {
  const { next, pick } = makeDice(`mishaps ${seed}`)
  const rests = Array.from({ length: predict(program).minutes / 20 }, (_, i) => i * 20 + 14)
  const [early, other, stopAt] = [14, pick(rests), pick(rests)]
  return [
    { downtime: [early, early + 140] },
    { downtime: [other, other + pick([20, 40, 60])] },
    { stopAt },
    { downtime: [other, other + 80], stopAt: other + pick([20, 40, 60]) },
    ...Array.from({ length: 3 }, () => ({ killAfterTicks: Math.floor(next() * ticks) }))
  ]
}

/** Replaces the timers of this thread until it has ended. */
export const sweep = async (program: Program, seed: number, tamper?: Tamper): Promise<Swept> => {
  const machine = new Machine()
  const restore = machine.install()
  try {
    const whole = await play(machine, program, seed, {}, tamper)
    const plans = [{}, ...(whole.end._tag === "value" ? drawMishaps(program, seed, whole.ticks) : [])]
    const faults: Array<Swept["faults"][number]> = []
    for (const [i, mishaps] of plans.entries()) {
      const fault = judge(program, mishaps, i === 0 ? whole : await play(machine, program, seed, mishaps, tamper))
      if (fault !== undefined) faults.push({ ...fault, mishaps })
    }
    await machine.restart(0, false)
    return { stories: plans.length, faults }
  } finally {
    restore()
  }
}
