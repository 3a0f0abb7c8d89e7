/**
 * Readers find an error in docs/errors.md by its message. So the page, or the docstring to which it sends them, must list
 * every kind of error, with its real words.
 */
import { assert, describe, it } from "@effect/vitest"
import {
  CallError,
  Contract,
  Fanout,
  Log,
  Plan,
  PlanDocument,
  type PlanError,
  SessionError,
  Tool
} from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { readFileSync } from "node:fs"

const page = readFileSync(new URL("../../../../docs/errors.md", import.meta.url), "utf8")

interface Row {
  readonly tag: string
  readonly message: string
}

/** The text of a section, and that of the core's `module`, to which the section must link. */
const textOf = (section: string, module?: string): string => {
  const text = page.split(`\n## ${section}\n`)[1]?.split("\n## ")[0]
  assert(text !== undefined, `docs/errors.md has the section ${section}`)
  if (module === undefined) return text
  assert.include(text, `(../packages/core/src/${module}.ts)`)
  return text + readFileSync(new URL(`../../src/${module}.ts`, import.meta.url), "utf8").replaceAll(/^ \* /gm, "")
}

/** The rows that begin with a tag and a message: | **Busy** `s.1 is running …` | */
const rowsOf = (text: string): ReadonlyArray<Row> =>
  [...text.matchAll(/^\| \*\*(\w+)\*\* `([^`]+)`/gm)].map(([, tag, message]) => ({ tag: tag!, message: message! }))

/** `…` stands for any text. */
const quotes = (message: string, quoted: string): boolean => {
  const parts = quoted.split("…").map((part) => part.trim())
  let from = 0
  return parts.every((part, i) => {
    const at = message.indexOf(part, from)
    from = at + part.length
    return at !== -1 && (i > 0 || at === 0) && (i < parts.length - 1 || part === "" || from === message.length)
  })
}

const check = (text: string, real: ReadonlyArray<Row>): void => {
  const rows = rowsOf(text)
  const wrong = rows.flatMap(({ message, tag }) => {
    const messages = real.filter((row) => row.tag === tag).map((row) => row.message)
    return messages.some((it) => quotes(it, message)) ? [] : [{ tag, page: message, toolscope: messages }]
  })
  assert.deepStrictEqual(wrong, [])
  const tagsOf = (all: ReadonlyArray<Row>) => [...new Set(all.map(({ tag }) => tag))].sort()
  assert.deepStrictEqual(tagsOf(rows), tagsOf(real))
}

type Reasons<R extends { readonly _tag: string }> = { readonly [T in R["_tag"]]: Extract<R, { readonly _tag: T }> }
const messagesOf = (reasons: Record<string, { readonly _tag: string; readonly message: string }>): ReadonlyArray<Row> =>
  Object.values(reasons).map(({ _tag, message }) => ({ tag: _tag, message }))

const handler = () => Effect.succeed(1)
const pay = Tool.make("pay", { contract: Contract.irreversible, handler })
const search = Tool.make("search", {
  parameters: Schema.Struct({ query: Schema.String }),
  contract: Contract.readOnly,
  handler
})
const tools = [pay, search]

const paying = { call: "pay" }
const searching = { call: "search", params: { query: "x" } }
const document = {
  toolscope: 1,
  plan: {
    all: [
      { id: "a", ...paying, retry: 1 },
      { id: "a", ...searching, timeout: "soon" },
      { id: "a/b", ...searching, timout: 5 },
      searching,
      { id: "empty", firstSuccess: [] },
      {
        id: "race",
        firstSuccess: [
          { id: "a", ...paying },
          { id: "b", ...searching }
        ]
      },
      { id: "undo", atomic: paying },
      {
        id: "two",
        quorum: 3,
        of: [
          { id: "a", ...searching },
          { id: "b", advisory: searching }
        ]
      },
      { id: "same", quorum: 1, of: [{ id: "a", settled: searching }], agree: true },
      { id: "tool", call: "serch" },
      { id: "params", call: "search" },
      { id: "node" }
    ]
  },
  drain: "Infinity",
  concurrency: 0
}

const inline = (contract: Contract.Contract) => Plan.effect(Effect.succeed(1), contract, { name: "pay" })
const cheap = Tool.make("ask", { contract: Contract.readOnly, cost: { usd: -1 }, handler })
const withSymbol = Schema.Struct({ [Symbol("key")]: Schema.String })
const refused: ReadonlyArray<Effect.Effect<unknown, unknown>> = [
  Fanout.run(Effect.void as never),
  Fanout.run(inline(Contract.make({ effect: "additive", repeat: false as never }))),
  PlanDocument.parse("{nonsense", tools),
  PlanDocument.decode(document, tools),
  PlanDocument.decode({ toolscope: 1, plan: { ...paying, idempotencyKey: "order-17" } }, tools, { author: "model" }),
  PlanDocument.decode({ toolscope: 2, plan: searching }, tools),
  PlanDocument.decode({ toolscope: 1, plan: searching }, [...tools, pay]),
  PlanDocument.encode(inline(Contract.readOnly)),
  Fanout.run(Plan.all({ "1": inline(Contract.readOnly) })),
  Fanout.run(inline(Contract.make({ effect: "additive", compensate: "atCommit" }))),
  Fanout.run(Plan.call(cheap)),
  Fanout.run(inline(Contract.readOnly), { needsApproval: true } as never),
  Fanout.run(
    Plan.call(Tool.make("ask", { success: withSymbol, contract: Contract.readOnly, handler: () => Effect.never }))
  ),
  Fanout.run(Plan.all([1, 2, 3].map(() => inline(Contract.readOnly))), { budget: { attempts: 2 } })
]

describe("docs/errors.md", () => {
  it.effect("lists every fault of a plan", () =>
    Effect.gen(function* () {
      const errors = yield* Effect.forEach(refused, (self) => Effect.flip(self))
      const faults = errors.flatMap((error) => (error as PlanError.PlanError).faults)
      check(
        textOf("The plan was refused", "PlanError"),
        faults.map(({ _tag, message }) => ({ tag: _tag, message }))
      )
    })
  )

  it("lists every error of a call", () => {
    const error = new Error("503")
    const reasons: Reasons<CallError.Reason> = {
      TimedOut: new CallError.TimedOut({ millis: 20 }),
      MalformedResult: new CallError.MalformedResult({ issues: [{ pointer: "", message: "Expected string" }] }),
      Rejected: new CallError.Rejected({ error }),
      Threw: new CallError.Threw({ defect: error }),
      Defect: new CallError.Defect({ defect: error }),
      Interrupted: new CallError.Interrupted(),
      RetryDied: new CallError.RetryDied({ defect: error, error: "busy" }),
      JournalRefused: new CallError.JournalRefused({ cause: "ENOSPC" }),
      ContractViolation: new CallError.ContractViolation({ rule: "readsOnly" }),
      RepeatRefused: new CallError.RepeatRefused({ key: "chat.4/pay#0", at: 0, hasHappened: false }),
      WriteBlocked: new CallError.WriteBlocked({ call: "/trip/pay", tool: "pay" }),
      Overloaded: new CallError.Overloaded({ waiting: 3 }),
      Denied: new CallError.Denied({ expired: false, by: "Ada", why: "not to strangers" }),
      NotRepeated: new CallError.NotRepeated({ key: "r/order#0" }),
      ProcessEnded: new CallError.ProcessEnded(),
      NotReached: new CallError.NotReached({ why: "the circuit pay is open" }),
      InnerFailed: new CallError.InnerFailed({ why: "pay: 503" })
    }
    check(textOf("A call failed"), messagesOf(reasons))
  })

  it("lists every reason why a session refuses a plan", () => {
    const reasons: Reasons<SessionError.Reason> = {
      Busy: new SessionError.Busy({ runId: "s.1" }),
      Stopping: new SessionError.Stopping({ runId: "s.1" }),
      InsideHandler: new SessionError.InsideHandler(),
      OutsideProgram: new SessionError.OutsideProgram({ session: "s" }),
      Closed: new SessionError.Closed(),
      Superseded: new SessionError.Superseded({ by: "replan" }),
      NotDrained: new SessionError.NotDrained({
        leftBehind: [
          { id: "s.1/mail#1", runId: "s.1", call: "/mail", tool: "mail", attempt: 1, mayAct: true, since: 0 }
        ]
      }),
      LoopDetected: new SessionError.LoopDetected({ calls: [{ id: "/", tool: "search", times: 3, error: "503" }] }),
      BudgetExceeded: new SessionError.BudgetExceeded({ name: "cohorts", limit: 6, used: 6, asked: 1 })
    }
    check(textOf("The session refused the plan", "SessionError"), messagesOf(reasons))
  })

  it("lists every reason why a stored program cannot continue", () => {
    const reasons: Reasons<SessionError.Suspended | SessionError.Stopped | SessionError.Diverged | Log.Reason> = {
      Suspended: new SessionError.Suspended({ session: "trip-7", questions: [] }),
      Stopped: new SessionError.Stopped({ session: "trip-7" }),
      Diverged: new SessionError.Diverged({ run: "trip-7.1", why: "this is another plan" }),
      Replaced: new Log.Replaced({ session: "trip-7" }),
      Unavailable: new Log.Unavailable({ cause: new Error("connection refused") }),
      Full: new Log.Full({ cause: new Error("database or disk is full") }),
      NewerSchema: new Log.NewerSchema({ found: 3, supported: 1 }),
      Unreadable: new Log.Unreadable({ session: "trip-7", row: "tick 4", why: "no key decrypts it" }),
      InvalidId: new Log.InvalidId({ session: "trip\0", why: "it has a NUL character at index 4" }),
      TooLarge: new Log.TooLarge({ limit: "message", size: 5_000_000, max: 4_000_000 }),
      Refused: new Log.Refused({ session: "7", why: "it has no answer to give again" })
    }
    const { message } = new SessionError.Suspended({ session: "order-7", questions: [], signals: ["shipped"] })
    check(textOf("The program cannot continue"), [...messagesOf(reasons), { tag: "Suspended", message }])
  })
})
