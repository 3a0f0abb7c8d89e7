/**
 * Sweeps the manual's examples that pay or book, and those of recipes/payments.md. Their definitions come from the pages,
 * and what they print is their ledger.
 */
import { assert, it } from "@effect/vitest"
import { Sweep } from "@toolscope/testing"
import * as Chats from "@toolscope/testing/chat"
import * as Promises from "@toolscope/testing/promise"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { readFileSync } from "node:fs"
import { isDeepStrictEqual } from "node:util"
import { useVirtualTime } from "../../../../../scripts/vitest/virtualClock.ts"
import { modelOf } from "../../../../examples/src/chat/model.ts"
import { payments, root, write } from "../../manual/programs.ts"

useVirtualTime()

interface Example {
  readonly printed: ReadonlyArray<string>
  readonly started: never
  readonly size: () => number
}

/** The code block of a page that contains `mark`, up to `end`. */
const codeOf = (page: string, mark: string, end = "```"): string => {
  const file = page === "payments" ? payments : `docs/${page}.md`
  const blocks = readFileSync(root + file, "utf8").match(/(?<=^```ts.*\n)[^]*?^```/gm)!
  const block = blocks.find((block) => block.includes(mark) && block.includes(end))
  assert.isDefined(block, `${page} has no example with ${mark} and ${end}`)
  return block.slice(0, block.indexOf(end))
}

let count = 0

/** Turns definitions into a function that evaluates them anew. `started` and `size` are expressions in their scope. */
const load = async (definitions: string, started: string, size = "0"): Promise<() => Example> => {
  const imports = /^import .*\n/gm
  const code = `${[...new Set(definitions.match(imports))].filter((line) => !line.includes('"./')).join("")}
    export default () => {
      const printed = [], console = { log: (...words) => void printed.push(words.join(" ")) }
      ${definitions.replace(imports, "").replaceAll(/^export /gm, "")}
      return { printed, started: ${started}, size: () => ${size} }
    }`
  const [written] = write(`swept/${++count}`, [{ name: "example", code, prints: undefined, isLive: false }])
  return (await import(written!.file)).default
}

const quiet = { traces: false } as const
const start = ({ started }: Example) => started
const atMostOnce =
  (word: string) =>
  ({ printed }: Example) =>
    printed.filter((line) => line.startsWith(word)).length <= 1
const atMost =
  (limit: number) =>
  ({ size }: Example) =>
    size() <= limit
/** A change may remain only if a person is told. */
const leavesNothing = ({ size }: Example, _: unknown, { looseEnds }: Sweep.Aftermath) => size() <= looseEnds.length

it.each([
  // skips the bank's 429, so that every further request is a payment
  [
    "payments",
    "let requests",
    "const Checkout",
    "(requests++, Fanout.call(Pay, { order: 1042 }))",
    "requests - 1",
    atMost(1)
  ],
  ["tools", "const receipts", "console.log(", "Fanout.run(plan)", "receipts.size", atMost(1)],
  ["payments", "const seen", "const Checkout", "Fanout.call(Pay, { order: 1042 })", "seen.charges", atMost(1)],
  ["../README", "const sent", "const Trip", "Fanout.call(Book)", "sent.bookings", atMost(1)],
  [
    "payments",
    "const RefundOrder",
    "const approveAll",
    'Fanout.call(RefundOrder, { id: "A-17" })',
    "0",
    atMostOnce("refunded")
  ],
  [
    "undo",
    "const soldOut",
    "const error",
    'Fanout.run(Plan.atomic(Plan.all([book("204"), soldOut])))',
    "rooms.size",
    leavesNothing
  ]
] as const)("%s (%s) survives every fault", async (page, mark, end, started, size, invariant) => {
  const setup = Effect.sync(await load(codeOf(page, mark, end), started, size))
  await Effect.runPromise(Sweep.everyFault({ setup, start, invariant }, quiet))
})

it.each([
  [
    "payments",
    "const refund",
    "({ run }) => run(call(refund, { order: 'A-3', euros: 800 }), { approval: 'always' })",
    "0",
    atMostOnce("refunded")
  ],
  [
    "promises",
    "const rooms",
    "{ program: ({ run }) => run(atomic(all([rome, oslo, call(train)]))), tools: [book, train] }",
    "rooms.size",
    atMost(0)
  ]
] as const)("%s (%s) survives every fault", async (page, mark, started, size, invariant) => {
  await Promises.everyFault(
    { setup: await load(codeOf(page, mark, "const report"), started, size), start, invariant },
    quiet
  )
})

it("the chat app pays once, and never denies a payment that it has made", async () => {
  const contracts = /contracts: \{.*\}/.exec(codeOf("chat", "createChats("))![0]
  await Chats.everyFault(
    {
      setup: await load(
        `import { contract } from "@toolscope/promise"\n${codeOf("chat", "// app/tools.ts")}`,
        `{ tools, ${contracts} }`
      ),
      start: ({ started }) => ({ ...(started as object), model: modelOf(null) }),
      messages: ["Pay the hall"],
      invariant: ({ printed }, events) => {
        assert.isAtMost(printed.length, 1)
        if (printed.length > 0)
          assert.notInclude(events.map((event) => (event._tag === "Text" ? event.delta : "")).join(""), "no payment")
      }
    },
    quiet
  )
})

/** The whole program of a block, with `program` in place of its last `await`. */
const unstarted = (page: string, mark: string): string =>
  codeOf(page, mark)
    .replace(/^await /m, "const program = ")
    .replace(/,\s*Effect\.runPromise\s*\)/, ")")

interface Raced {
  readonly name: string
  readonly code: string
  /** An expression for the actors. */
  readonly actors: string
  readonly size?: string
  /** `exit` is that of the first actor, unless the sweep has interrupted it. */
  readonly holds: (example: Example, exit: Exit.Exit<unknown, unknown> | undefined) => boolean
}

const answers =
  (value: unknown): Raced["holds"] =>
  (_, exit) =>
    exit === undefined || (Exit.isSuccess(exit) && isDeepStrictEqual(exit.value, value))

it.each<Raced>([
  {
    name: "an agent",
    code: codeOf("agents", "const Fares", "console.log("),
    actors: '{ user: Effect.provide(Travel.run("To Oslo?"), model) }',
    holds: answers({ euros: 59 })
  },
  {
    name: "a sub-agent",
    code: codeOf("agents", "const Guide", "console.log("),
    actors: '{ user: Effect.provide(Travel.run("A day in Oslo?"), model) }',
    holds: answers("Go and see the opera.")
  },
  {
    name: "a loop on effect/ai",
    code: unstarted("effect-ai", "const Track"),
    actors: "{ user: program }",
    holds: ({ printed }, exit) => exit === undefined || printed.at(-1)!.includes("Not run")
  },
  {
    name: "an atomic plan",
    code: codeOf("undo", "const soldOut", "const error"),
    actors: '{ user: Fanout.run(Plan.atomic(Plan.all([book("204"), soldOut]))) }',
    size: "rooms.size",
    holds: atMost(0)
  },
  {
    name: "a double click under once",
    code: `import { Log, Session } from "@toolscope/core"\n${codeOf("payments", "const seen", "const Checkout")}
      const log = Log.memory(), click = (id) => Session.run(Fanout.call(Pay, { order: 1042 }), { id, log })`,
    actors: '{ user: click("1"), again: click("2") }',
    size: "seen.charges",
    holds: atMost(1)
  }
])("$name survives every race", async ({ actors, code, holds, size }) => {
  const sweep = Sweep.everyRace({
    setup: Effect.sync(await load(code, actors, size)),
    actors: ({ started }): { readonly user: Effect.Effect<unknown, unknown> } => started,
    invariant: (example, { user }, { interrupted }) => holds(example, interrupted.includes("user") ? undefined : user)
  })
  const { summary } = await Effect.runPromise(sweep)
  assert.notMatch(summary, /none was called|never came/)
})
