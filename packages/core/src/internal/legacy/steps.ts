/**
 * A run without a log forgets its events, but a snapshot needs those that the policies saw. So a run that may be
 * suspended keeps one small integer for each of them. A call that is still running has none.
 * An **instant** is a batch of events that the policies handle together.
 */

/** The fields of an event that the policies read. */
export interface Step {
  readonly type: string
  readonly node: number
  readonly result?: string
  /** Whether the call has left side effects, and whether they can be undone. */
  readonly acted?: string
  readonly window?: number
  readonly calls?: ReadonlyArray<number>
}

/** The events in order. Each instant ends with `endOfInstant`. An event with a `window` does not fit into an integer, and stays an object. */
export type Steps = Array<number | Step>

const endOfInstant = -1

/** An encoded step holds an index into each of these three lists. */
export const stepTypes = [
  ...["ended", "leftBehind", "gaveUp", "undone", "asks", "answered", "yields"],
  ...["retryDue", "timeout", "grace", "stagger", "deadline", "stop", "abandoned"],
  ...["parks", "parksWithCost", "unparks", "stopCall"]
]
export const stepResults = [undefined, "success", "failure", "retry"]
export const stepActedValues = [undefined, "no", "undoable", "stuck"]

// From the lowest bit up, an encoded step has 2 bits for `acted`, 2 for `result` and 5 for `type`. The rest is `node`.
const nodeFactor = 512

const encodeStep = ({ acted, node, result, type }: Step): number =>
  node * nodeFactor + stepTypes.indexOf(type) * 16 + stepResults.indexOf(result) * 4 + stepActedValues.indexOf(acted)

export const recordSnapshotSteps = (steps: Steps, events: ReadonlyArray<Step>): void => {
  for (const event of events) steps.push(event.window === undefined ? encodeStep(event) : event)
  steps.push(endOfInstant)
}

export const decodeInstants = (steps: Steps): Array<Array<Step>> => {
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
    const result = stepResults[(code >> 2) & 3]
    const acted = stepActedValues[code & 3]
    const step = { type: stepTypes[(code >> 4) & 31]!, node: Math.floor(code / nodeFactor) }
    instants.at(-1)!.push({ ...step, ...(result && { result }), ...(acted && { acted }) })
  }
  return instants.slice(0, -1)
}
