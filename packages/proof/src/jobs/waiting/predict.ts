/** Says by arithmetic alone how a job ends in a process that stays up. Work takes no time here. */
import { count, drawProgram, listNodes, type Name, type Program, timedOut } from "./programs.ts"

export interface Prediction {
  readonly value: unknown
  readonly minutes: number
  readonly writes: ReadonlyArray<string>
  /** Whether a wait ends in the same minute as a limit around it, so that either may win. */
  readonly hasTie: boolean
}

interface End {
  readonly at: number
  readonly value: unknown
}

export const predict = (program: Program): Prediction => {
  const writes: Array<string> = []
  let hasTie = false

  /** Returns `undefined` if a limit interrupts the node at `cutAt`. */
  const evaluate = ({ label, minutes, name, parts }: Program, start: number, cutAt: number): End | undefined => {
    const [first, second] = parts as [Program, Program]
    const at = start + minutes
    hasTie ||= at === cutAt
    const end = at < cutAt ? { at, value: label } : undefined
    switch (name) {
      case "flaky":
      case "sleep":
        return end
      case "lost":
        return undefined
      case "signal":
      case "early":
      case "write":
      case "declined":
      case "approve":
        if (end !== undefined) writes.push(label)
        return end
      case "checkout":
        writes.push(`${label} booked`, end === undefined ? `${label} released` : label)
        return end
      case "timeout":
      case "race":
        return evaluate(first, start, Math.min(at, cutAt)) ?? (end && { at, value: timedOut })
      case "remind": {
        const inner = evaluate(first, start, cutAt)
        hasTie ||= at === inner?.at
        if (at < (inner?.at ?? cutAt)) writes.push(label)
        return inner
      }
      case "nested":
        return evaluate(first, start, cutAt)
      case "seq":
      case "all": {
        const left = evaluate(first, start, cutAt)
        const right = name === "all" ? evaluate(second, start, cutAt) : left && evaluate(second, left.at, cutAt)
        return left && right && { at: Math.max(left.at, right.at), value: [left.value, right.value] }
      }
    }
  }

  const end = evaluate(program, 0, Infinity)
  return { value: end?.value, minutes: end?.at ?? 0, writes, hasTie }
}

/** The leaves that suspend their job until somebody acts. An early signal does not. */
const asking: ReadonlyArray<Name> = ["approve", "checkout", "signal", "lost"]

/**
 * Whether downtime may change how the job ends. A second wait inside a limit begins only when a process runs the job, so the
 * limit may have passed by then.
 */
export const dependsOnDowntime = (program: Program): boolean =>
  listNodes(program).some(
    (node) => ["timeout", "race", "remind"].includes(node.name) && count(node, "sleep", ...asking) > 1
  )

/**
 * Whether a job obeys the docstring of `Session.run`: nothing runs beside a nested job that may ask, and no limit gives up a
 * nested job that has something to undo.
 */
const obeys = (program: Program): boolean =>
  listNodes(program).every((node) => {
    const countNested = (...names: ReadonlyArray<Name>): number =>
      listNodes(node).filter((one) => one.name === "nested" && count(one, ...names) > 0).length
    if (node.name === "all" || node.name === "remind") return countNested(...asking) === 0
    return !["timeout", "race"].includes(node.name) || countNested("checkout") === 0
  })

/** Every job has a wait, an end, and no tie. Those of even seeds may have signals. */
export const generate = (seed: number): Program => {
  for (let draw = 0; ; draw++) {
    const program = drawProgram(`waiting job ${seed} ${draw}`, seed % 2 === 0)
    const { hasTie, minutes } = predict(program)
    if (minutes > 0 && !hasTie && obeys(program)) return program
  }
}
