/**
 * Turns samples into costs, ratios and checks.
 */
import { baselineOf, type Kind, type Name } from "./contenders.ts"
import { ratio, type Samples, spread, type Spread } from "./measure.ts"

export interface Row {
  readonly kind: Kind
  readonly calls: number
  readonly name: string
  /** Microseconds per call. */
  readonly wall: Spread
  readonly processor: Spread
  /** Compared with `Effect.forEach` in the same rounds, with the same checks, concurrency, timeout and exit per call. */
  readonly toForEach: Spread
}

/** Bytes of heap for each call that waits. */
export interface Memory {
  readonly name: string
  readonly bytes: number
}

export interface Check {
  readonly name: string
  readonly measured: number
  readonly limit: number
  readonly ok: boolean
}

export interface Result {
  readonly rows: ReadonlyArray<Row>
  readonly memory: ReadonlyArray<Memory>
  readonly checks: ReadonlyArray<Check>
}

export const rowsOf = (kind: Kind, calls: number, samples: ReadonlyArray<Samples>): ReadonlyArray<Row> =>
  samples.map((one) => ({
    kind,
    calls,
    name: one.name,
    wall: spread(one.samples.map(({ wall }) => wall)),
    processor: spread(one.samples.map(({ processor }) => processor)),
    toForEach: ratio(
      one,
      samples.find(({ name }) => name === baselineOf(one.name))!
    )
  }))

/** The most that a call may cost compared with `forEach`, by the number of calls. */
const limitOf = (calls: number): number => (calls < 100 ? 2 : calls < 1_000 ? 1.2 : 1)

/** The most that a call may cost among the largest number of calls, compared with a tenth of them. More would not be linear. */
const linearLimit = 1.5

/** The most bytes for each call that waits. */
const memoryLimit = 4_000

const ours: Name = "Toolscope"

const isChecked = (name: string): boolean => name.startsWith(ours) && name !== ("Toolscope, promises" satisfies Name)

const handlers = { waits: "waits once", atOnce: "answers at once" } as const

export const checksOf = (rows: ReadonlyArray<Row>, memory: ReadonlyArray<Memory>): ReadonlyArray<Check> => {
  const check = (name: string, measured: number, limit: number): Check => ({
    name,
    measured,
    limit,
    ok: measured <= limit
  })
  const watched = rows.filter(({ kind, name }) => name === ours && kind === "waits").sort((a, b) => a.calls - b.calls)
  const [fewer, most] = watched.slice(-2)
  return [
    ...rows
      // `forEach` never suspends for a handler that answers at once, so that ratio is reported but has no limit
      .filter(({ kind, name }) => kind === "waits" && isChecked(name))
      .map(({ calls, kind, name, toForEach }) =>
        check(
          `${name}, ${handlers[kind]}: a call among ${calls.toLocaleString("en")}, beside forEach`,
          toForEach.median,
          limitOf(calls)
        )
      ),
    ...(most === undefined || fewer === undefined
      ? []
      : [
          check(
            `a call among ${most.calls.toLocaleString("en")}, beside one among ${fewer.calls.toLocaleString("en")}`,
            most.wall.median / fewer.wall.median,
            linearLimit
          )
        ]),
    ...memory
      .filter(({ name }) => isChecked(name))
      .map(({ bytes, name }) =>
        check(`${name}: bytes of heap for each call that waits`, Math.round(bytes), memoryLimit)
      )
  ]
}

const times = ({ high, low, median }: Spread): string => `${median.toFixed(2)} (${low.toFixed(2)}-${high.toFixed(2)})`
const digits = (n: number): string => (n < 10 ? n.toFixed(1) : n.toFixed(0))

export const tableOf = ({ checks, memory, rows }: Result): string => {
  const header = ["handler", "N", "contender", "µs per call", "beside forEach"]
  const cells = rows.map((row) => [
    handlers[row.kind],
    row.calls.toLocaleString("en"),
    row.name,
    digits(row.wall.median),
    times(row.toForEach)
  ])
  const widths = header.map((title, i) => Math.max(title.length, ...cells.map((line) => line[i]!.length)))
  const line = (texts: ReadonlyArray<string>): string =>
    `| ${texts.map((text, i) => (i === 1 || i > 2 ? text.padStart(widths[i]!) : text.padEnd(widths[i]!))).join(" | ")} |`
  const rule = `| ${widths.map((width, i) => (i === 1 || i > 2 ? `${"-".repeat(width - 1)}:` : "-".repeat(width))).join(" | ")} |`
  const heaps = memory.map(({ bytes, name }) => `${name}: ${Math.round(bytes).toLocaleString("en")} bytes`)
  const verdicts = checks.map(
    ({ limit, measured, name, ok }) =>
      `${ok ? "ok  " : "OVER"} ${Number.isInteger(measured) ? measured : measured.toFixed(2)} (at most ${limit}) ${name}`
  )
  if (rows.length === 0) return verdicts.join("\n")
  return [
    ...[line(header), rule, ...cells.map(line), ""],
    ...["heap for each call that waits:", ...heaps, "", ...verdicts]
  ].join("\n")
}
