/** Generated jobs. Their text looks like `race:5(write:20,agent:3)`, where the numbers are milliseconds. */
import * as Effect from "effect/Effect"
import { makeDice } from "./dice.ts"
import { operators, type Trait } from "./operators.ts"
import type { Work } from "./world.ts"

export interface Program {
  readonly name: string
  readonly ms: number
  readonly parts: ReadonlyArray<Program>
}

export const show = ({ ms, name, parts }: Program): string =>
  `${name}:${ms}${parts.length > 0 ? `(${parts.map(show).join()})` : ""}`

/** Throws if the text names an unknown operator, or has too few or too many. */
export const parse = (text: string): Program => {
  const words = [...text.matchAll(/([a-z]\w*)(?::(\d+))?/gi)]
  const next = (): Program => {
    const [, name = "", ms = "5"] = words.shift() ?? []
    if (!Object.hasOwn(operators, name)) throw new Error(`expected an operator in ${text}, got "${name}"`)
    return { name, ms: Number(ms), parts: Array.from({ length: operators[name]!.parts }, next) }
  }
  const program = next()
  if (words.length > 0) throw new Error(`${text} continues after ${show(program)}`)
  return program
}

export const build = ({ ms, name, parts: [a, b] }: Program, at: string): Work =>
  Effect.suspend(() =>
    operators[name]!.build({ at, ms, a: (suffix) => build(a!, at + suffix), b: (suffix) => build(b!, at + suffix) })
  )

const traitOf = (name: string): Trait | undefined => operators[name]!.trait

const sequential = new Set(["seq", "thenWrite", "nestedRun", "nestedJob"])

/** Whether a job obeys docs/jobs.md and the docstring of `Session.run`. */
export const obeys = ({ name, parts }: Program, around: ReadonlyArray<string> = []): boolean => {
  const trait = traitOf(name)
  const traits = around.map(traitOf)
  // a handler's sleeps are not stored, and it must not hide the writes of a nested job
  const isMisplaced = (trait === "timed" || trait === "nested") && traits.includes("handler")
  const aroundNested = around.slice(0, traits.lastIndexOf("nested") + 1)
  const asksBesideOthers = name === "approval" && aroundNested.some((outer) => !sequential.has(outer))
  if (trait === "breaks" || isMisplaced || asksBesideOthers) return false
  return parts.every((part) => obeys(part, [...around, name]))
}

const names = Object.keys(operators)
const inner = names.filter((name) => operators[name]!.parts > 0)
const lawful = inner.filter((name) => traitOf(name) !== "breaks")
const leaves = ["read", "write", "write", "step", "step", "agent", ...names.filter((name) => !inner.includes(name))]
const stopping = ["race", "timeout", "failFast", "forkInterrupt", "forEach", "all", "longTimeout"]
const enclosing = ["nestedRun", "nestedJob", "acquireRelease", "ensuring", "onInterrupt", "part", "composite", "inStep"]

/** About how many fan-outs a job may run. The time for all its crashes grows with the square of that. */
const maxSize = 10

const sizeOf = ({ name, parts }: Program): number => {
  const { weight } = operators[name]!
  return parts.length === 0 ? weight : 0.5 + weight * parts.reduce((sum, part) => sum + sizeOf(part), 0)
}

/** Each operator gets its seeds in turn. It meets one or two others, and often has a neighbour and a write that depends on it. */
export const generate = (seed: number): Program => {
  const { chance, next, pick } = makeDice(`program ${seed}`)
  const node = (name: string, first?: Program): Program => {
    const parts = Array.from({ length: operators[name]!.parts }, (_, i) =>
      i === 0 && first ? first : node(pick(leaves))
    )
    return { name, ms: pick([1, 3, 5, 10, 20, 40]), parts: chance(0.5) ? parts : parts.toReversed() }
  }
  for (;;) {
    const chain = [inner[seed % inner.length]!, pick(chance(0.6) ? lawful : stopping)]
    if (chance(0.6)) chain.push(pick(chance(0.5) ? stopping : enclosing))
    const shuffled = chain.map((name) => ({ name, rank: next() })).sort((x, y) => x.rank - y.rank)
    let program = shuffled.reduce<Program | undefined>((part, { name }) => node(name, part), undefined)!
    if (chance(0.35)) program = node("all", program)
    if (sizeOf(program) <= maxSize) return chance(0.6) ? node("thenWrite", program) : program
  }
}
