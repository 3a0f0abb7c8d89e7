/**
 * A run without a log forgets its events, but a snapshot needs those that the policies saw. So a run that may be
 * suspended keeps one small integer for each of them. A call that is still running has none.
 */

/** The fields of an event that the policies read. */
export interface Step {
  readonly type: string
  readonly node: number
  readonly result?: string
  readonly acted?: string
  readonly window?: number
  readonly calls?: ReadonlyArray<number>
}

/** The events in order. Each instant ends with `endOfInstant`. An event that names a window does not fit into an integer. */
export type Steps = Array<number | Step>

const endOfInstant = -1

export const stepTypes = [
  ...["ended", "leftBehind", "gaveUp", "undone", "asks", "answered", "yields"],
  ...["retryDue", "timeout", "grace", "stagger", "deadline", "stop", "abandoned"],
  ...["parks", "parksWithCost", "unparks", "stopCall"]
]
export const results = [undefined, "success", "failure", "retry"]
export const acts = [undefined, "no", "undoable", "stuck"]

const encode = ({ acted, node, result, type }: Step): number =>
  node * 512 + stepTypes.indexOf(type) * 16 + results.indexOf(result) * 4 + acts.indexOf(acted)

export const keepSteps = (steps: Steps, events: ReadonlyArray<Step>): void => {
  for (const event of events) steps.push(event.window === undefined ? encode(event) : event)
  steps.push(endOfInstant)
}

export const instantsOf = (steps: Steps): Array<Array<Step>> => {
  const instants: Array<Array<Step>> = [[]]
  for (const code of steps) {
    if (code === endOfInstant) {
      instants.push([])
      continue
    }
    if (typeof code !== "number") {
      instants.at(-1)!.push(code)
      continue
    }
    const [result, acted] = [results[(code >> 2) & 3], acts[code & 3]]
    const step = { type: stepTypes[(code >> 4) & 31]!, node: Math.floor(code / 512) }
    instants.at(-1)!.push({ ...step, ...(result && { result }), ...(acted && { acted }) })
  }
  return instants.slice(0, -1)
}
