/**
 * Writes inside `runSession` that the session does not store.
 */
import { assert, describe, it, vi } from "@effect/vitest"
import { Turns } from "@toolscope/adapter"
import {
  call,
  type Contract,
  contract,
  openLog,
  run,
  runAtomic,
  runSession,
  type SessionContext,
  tool,
  type Tool
} from "@toolscope/promise"
import { format } from "node:util"
import { toolscope } from "../src/index.ts"
import { generate, modelOf, said, stream } from "./support.ts"

type Pay = Tool<string, {}>
let made = 0
let payments = 0

/** Runs the program twice, with a tool of a new name. */
const collectWarnings = async (
  program: (pay: Pay, session: SessionContext) => Promise<unknown>,
  stated: Contract = contract.irreversible
): Promise<ReadonlyArray<string>> => {
  using errors = vi.spyOn(console, "error").mockImplementation(() => {})
  await using log = await openLog()
  const pay = tool({ name: `pay${++made}`, contract: stated, execute: () => ++payments })
  for (let i = 0; i < 2; i++) await runSession((session) => program(pay, session), { id: "order", log, tools: [pay] })
  return errors.mock.calls.map((args) => format(...args))
}

const askWith = (ask: typeof generate) => async (pay: Pay) => {
  await using ts = await toolscope({ [pay.name]: pay })
  await ask({ model: modelOf([said(pay.name)], "done").model, tools: ts.tools })
}

const joinTurn = ({ contract, name }: Pay) =>
  new Turns("test", { contracts: { [name]: contract } }).join({
    conversation: "c",
    turn: "1",
    id: "a",
    tool: name,
    input: {},
    run: () => Promise.resolve(++payments)
  })

describe.each([
  ["the imported run", (pay: Pay) => run(call(pay)), "runSession(({ run })"],
  ["runAtomic", (pay: Pay) => runAtomic(() => run(call(pay), { final: true })), "runSession(({ run })"],
  ["generateText", askWith(generate), "send() of createChats"],
  ["streamText", askWith(stream), "send() of createChats"],
  ["the adapter of another framework", joinTurn, "send() of createChats"]
] as const)("%s inside runSession", (_, use, line) => {
  it("refuses a write before it starts, with the line to write", async () => {
    const before = payments
    const errors: Array<string> = []
    const warnings = await collectWarnings((pay) => use(pay).catch((error: unknown) => errors.push(String(error))))
    assert.strictEqual(payments, before)
    assert.include([...warnings, ...errors][0], "cannot run here")
    assert.include([...warnings, ...errors][0], line)
  })

  it("is silent about a read", async () => {
    assert.isEmpty(await collectWarnings(use, contract.readOnly))
  })

  it("only warns inside a step", async () => {
    const [warning] = await collectWarnings((pay, { step }) => step("pay", () => use(pay).then(() => null)))
    assert.include(warning, "if the process dies before its step has ended")
  })
})

it("is silent about stored runs, and the runs inside their tools", async () => {
  await using log = await openLog()
  assert.isEmpty(await collectWarnings((pay) => run(call(pay), { session: { id: "own", log } })))
  const throughTool = (pay: Pay, session: SessionContext) => {
    const outer = tool({
      name: "outer",
      contract: contract.irreversible,
      execute: async () => (await run(call(pay))).value
    })
    return session.run(call(outer), { tools: [outer] })
  }
  assert.isEmpty(await collectWarnings(throughTool))
})
