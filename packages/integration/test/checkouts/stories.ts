/**
 * The stories of a checkout. A story is text, such as `checkout,key pay:503 card+kill:3`: a shop, and then its steps. The events
 * that `+` joins meet one request. README.md explains each word.
 */
import { Effect, Random } from "effect"

export const programs = ["checkout", "withoutOnce", "turn", "payment"] as const
export type Program = (typeof programs)[number]

export interface Story {
  readonly program: Program
  readonly has: (trait: "key" | "probe" | "hasty" | "instant" | "worker" | "newestFirst" | "lastCard") => boolean
  readonly steps: ReadonlyArray<ReadonlyArray<string>>
}

export const parse = (text: string): Story => {
  const [shop, ...steps] = text.split(" ").map((word) => word.split(/[,+]/))
  return { program: shop![0] as Program, has: (trait) => shop!.includes(trait), steps }
}

/** No request without a fault has more points at which its process can die. A test checks that. */
export const points: Readonly<Record<Program, number>> = { checkout: 12, withoutOnce: 10, turn: 16, payment: 6 }

const numbered = (name: string, count: number): ReadonlyArray<string> =>
  Array.from({ length: count }, (_, i) => `${name}:${i + 1}`)

const faultsOf = (program: Program): ReadonlyArray<string> => [
  ...["pay:503", "pay:outage", "pay:lost", "pay:late", "pay:decline", "pay:leave", "double", "double:card"],
  ...(program === "payment" ? [] : ["book:503", "book:lost", "book:late", "book:leave", "undo:403"])
]

const eventsOf = (program: Program): ReadonlyArray<string> => [
  ...faultsOf(program),
  ...numbered("kill", points[program])
]

const sequels = ["try", "card", "refund", "pause", "operator", "window"]

export const singles = (shop: string): ReadonlyArray<string> =>
  ["try", ...eventsOf(parse(shop).program)].map((event) => `${shop} ${event}`)

/** The operator acts on the room's entry at each point of the next request, which has a few more because it shares. */
export const races = (shop: string): ReadonlyArray<string> =>
  numbered("race", points[parse(shop).program] + 4).map((race) => `${shop} pay:503 operator ${race}`)

type Pick = <A>(choices: ReadonlyArray<A>) => A

const seeded = (seed: string): Pick => {
  const random = Effect.runSync(Random.withSeed(Random.Random, seed))
  return (choices) => choices[Math.floor(random.nextDoubleUnsafe() * choices.length)]!
}

const drawShop = (program: Program, pick: Pick): string => {
  const traits = ["key", "probe", "worker", "newestFirst", "lastCard"].filter(() => pick([true, false]))
  return [program, ...traits].join(",")
}

/** Every pair of events, in one request and in two. Each pair draws the traits of its shop. */
export const pairs = (program: Program): ReadonlyArray<string> => {
  const pick = seeded(program)
  const events = eventsOf(program)
  const apart = events.flatMap((first) => [...events, ...sequels].map((next) => `${first} ${next}`))
  // a fault adds points, such as those of an undo
  const beside = [...faultsOf(program), ...numbered("kill", points[program] + 5)]
  const together = faultsOf(program).flatMap((first, i) => beside.slice(i + 1).map((next) => `${first}+${next}`))
  return [...apart, ...together].map((steps) => `${drawShop(program, pick)} ${steps}`)
}

/** Stories of three to five steps. */
export const longer = (program: Program, count: number): ReadonlyArray<string> => {
  const pick = seeded(`longer ${program}`)
  const faults = faultsOf(program)
  const beside = [["card"], ["window"], faults, numbered("kill", points[program]), numbered("race", points[program])]
  const drawStep = (): string =>
    pick([pick(sequels), "operator", pick(faults), `${pick(faults)}+${pick(pick(beside))}`, pick(pick(beside))])
  return Array.from({ length: count }, () => {
    const rest = Array.from({ length: pick([2, 3, 4]) }, drawStep)
    return [drawShop(program, pick), pick(["pay:503", pick(faults)]), ...rest].join(" ")
  })
}
