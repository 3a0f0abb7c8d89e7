/** A bug in one branch interrupts the calls of the others. The mended job of a `Program` continues those calls. */
import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Session, Tool } from "@toolscope/core"
import { Effect, Schema } from "effect"
import { begin, end, Job, makeReleases, sayYes, statusOnce } from "./releases.ts"

type Code = Effect.Effect<unknown, unknown>
type Write = Effect.Success<ReturnType<typeof makeReleases>>["write"]

const read = (handler: Effect.Effect<void>) =>
  Fanout.call(Tool.make("read", { contract: Contract.readOnly, handler: () => handler }))
const approved = (write: Write) => Fanout.call(write("pay", { approval: "always" }), {})
const untilMended = (isMended: boolean) => (isMended ? Effect.void : Effect.never)
const inScope = (write: Write, code: Code): Code =>
  Fanout.atomic(Effect.orDie(Effect.andThen(Fanout.call(write("book"), {}), code)))

interface Case {
  readonly beside: string
  readonly branch: (write: Write, isMended: boolean) => Code
  readonly beforeBug?: Code
  readonly around?: typeof inScope
  readonly asks?: true
  readonly writes: ReadonlyArray<string>
}

const cases: ReadonlyArray<Case> = [
  { beside: "an approval", branch: approved, asks: true, writes: ["pay"] },
  { beside: "an approval, at once", branch: approved, beforeBug: Effect.void, asks: true, writes: ["pay"] },
  { beside: "an approval, after a sleep", branch: approved, beforeBug: Effect.sleep(200), asks: true, writes: ["pay"] },
  { beside: "an approval in its scope", branch: approved, around: inScope, asks: true, writes: ["book", "pay"] },
  { beside: "a read", branch: (_, isMended) => read(untilMended(isMended)), writes: [] },
  {
    beside: "a step",
    branch: (_, isMended) => Session.step("look", untilMended(isMended), { success: Schema.Void }),
    writes: []
  },
  {
    beside: "an outage",
    branch: (write, isMended) =>
      Fanout.call(write("pay", { statuses: isMended ? [] : Array<number>(20).fill(429) }), {}),
    writes: ["pay"]
  },
  {
    beside: "a write in its scope",
    branch: (write) => Fanout.call(write("pay", { takes: Effect.sleep(600) }), {}),
    around: inScope,
    writes: ["book", "pay"]
  },
  {
    beside: "an agent",
    branch: (write) =>
      Agent.make("clerk", {
        languageModel: ScriptedModel.byPlace([[{ call: "pay", params: {} }], "done"]),
        tools: [write("pay", { approval: "always" })]
      }).run("Pay"),
    asks: true,
    writes: ["pay"]
  }
]

const codeOf = ({ around, beforeBug = read(Effect.sleep(200)), branch }: Case, write: Write, isMended: boolean) => {
  const buggy = Effect.andThen(beforeBug, isMended ? Fanout.call(write("note"), {}) : Effect.die("a bug"))
  const both = Effect.all([branch(write, isMended), buggy], { concurrency: 2, discard: true })
  return around?.(write, both) ?? both
}

for (const one of cases)
  it.live(
    `a mended job continues after a bug beside ${one.beside}`,
    () =>
      Effect.gen(function* () {
        const { ledger, openEntries, release, retryNextAlert, write } = yield* makeReleases()
        const awaitOperator = statusOnce(({ _tag }) => _tag === "AwaitsOperator")
        yield* release(codeOf(one, write, false))(
          Effect.andThen(begin, Effect.andThen(awaitOperator, Effect.sleep(300)))
        )
        const entries = yield* release(codeOf(one, write, true))(
          Effect.all([retryNextAlert, one.asks ? sayYes : Effect.void, end]).pipe(Effect.andThen(openEntries))
        )
        assert.sameMembers(ledger, [...one.writes, "note"])
        assert.isEmpty(entries)
      }),
    { concurrent: true, timeout: 15_000 }
  )

it.live("repeated requests before the mend keep one entry, and a stop still undoes the scope", () =>
  Effect.gen(function* () {
    const { ledger, nextAlert, openEntries, release, write } = yield* makeReleases()
    const code = codeOf({ beside: "", branch: approved, around: inScope, writes: [] }, write, false)
    yield* release(code)(
      Effect.gen(function* () {
        const { id } = yield* Effect.andThen(begin, nextAlert)
        yield* Effect.replicateEffect(begin, 3)
        assert.deepStrictEqual(
          (yield* openEntries).map((entry) => entry.id),
          [id]
        )
        yield* Job.stop("job")
        yield* statusOnce(({ _tag }) => _tag === "Failed")
      })
    )
    assert.deepStrictEqual(ledger, ["book", "undo book"])
  })
)

it.live("a repeated request continues the mended job without an operator", () =>
  Effect.gen(function* () {
    const { ledger, nextAlert, openEntries, release, write } = yield* makeReleases()
    yield* release(codeOf(cases[0]!, write, false))(Effect.all([begin, nextAlert, begin]))
    const entries = yield* release(codeOf(cases[0]!, write, true))(
      Effect.all([begin, sayYes, end]).pipe(Effect.andThen(openEntries))
    )
    assert.deepStrictEqual([ledger, entries], [["note", "pay"], []])
  })
)

it.live("an approval that has timed out stays closed after a bug", () =>
  Effect.gen(function* () {
    const { ledger, release, retryNextAlert, write } = yield* makeReleases()
    const code = (afterwards: Code) => Effect.andThen(Effect.timeoutOption(approved(write), 200), afterwards)
    yield* release(code(Effect.die("a bug")))(
      Effect.andThen(
        begin,
        statusOnce(({ _tag }) => _tag === "AwaitsOperator")
      )
    )
    yield* release(code(Fanout.call(write("note"), {})))(Effect.andThen(retryNextAlert, end))
    assert.deepStrictEqual(ledger, ["note"])
  })
)
