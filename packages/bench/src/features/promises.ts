/** The features of a job, through the promise API. */
import * as toolscope from "@toolscope/promise"
import * as Effect from "effect/Effect"
import assert from "node:assert"
import * as z from "zod"
import { badGateway, type Feature, forbidden, inSeries, numbersBelow, typedValueOf } from "./feature.ts"

type Code = (session: toolscope.SessionContext) => Promise<unknown>
type Prepare = (n: number, log: toolscope.Log) => Promise<() => Promise<unknown>>

const writeWith = (name: string, execute: (i: number) => unknown, approval: "always" | "never" = "never") => {
  const options = {
    parameters: z.object({ i: z.number() }),
    contract: toolscope.contract.request({ landsWithin: 0 }),
    approval
  }
  const tool = toolscope.tool({ name, ...options, execute: ({ i }) => execute(i) })
  return Object.assign((i: number) => toolscope.call(tool, { i }), { tool })
}

const write = writeWith("write", () => "sent")
const writeAfterApproval = writeWith("approved", () => "sent", "always")
const writeTyped = writeWith("typed", typedValueOf)
const lose = writeWith("lose", () => Promise.reject(badGateway))
const tools = [write, writeAfterApproval, writeTyped, lose].map(({ tool }) => tool)

const feature = (name: string, usualSize: number, prepare: Prepare): Feature => ({
  name: `promises: ${name}`,
  usualSize,
  prepare: (n) =>
    Effect.acquireRelease(
      Effect.promise(() => toolscope.openLog(":memory:")),
      (log) => Effect.promise(() => log.close())
    ).pipe(
      Effect.flatMap((log) => Effect.promise(() => prepare(n, log))),
      Effect.map((work) => Effect.promise(work))
    )
})

/** Runs a job until it waits. Returns the code that answers its questions and runs it again. */
const suspend = async (code: Code, log: toolscope.Log, id = "job"): Promise<() => Promise<unknown>> => {
  const error = await toolscope.runSession(code, { id, log, tools }).catch((error: unknown) => error)
  if (!(error instanceof toolscope.SuspendedError)) throw error
  return async () => {
    await inSeries(error.questions, (question) => toolscope.answer(log, id, question.id, true))
    return toolscope.runSession(code, { id, log, tools })
  }
}

const codeByFeature: Readonly<Record<string, (n: number) => Code>> = {
  steps:
    (n) =>
    ({ step }) =>
      inSeries(numbersBelow(n), (i) => step(`step ${i}`, () => i)),
  writes:
    (n) =>
    ({ run }) =>
      inSeries(numbersBelow(n), (i) => run(write(i))),
  "typed values":
    (n) =>
    ({ run }) =>
      run(toolscope.all(numbersBelow(n).map(writeTyped))),
  patches:
    (n) =>
    ({ patched, run }) =>
      inSeries(numbersBelow(n), (i) => run(write(patched(`patch ${i}`) ? i : -i)))
}

export const promiseFeatures: ReadonlyArray<Feature> = [
  ...Object.entries(codeByFeature).map(([name, code]) =>
    feature(`${name}, and their replay`, 50, (n, log) => {
      const thenAsk: Code = (session) => code(n)(session).then(() => session.run(writeAfterApproval(-1)))
      return Promise.resolve(async () => (await suspend(thenAsk, log))())
    })
  ),
  feature("answering the approvals of one plan", 50, (n, log) =>
    suspend(({ run }) => run(toolscope.all(numbersBelow(n).map(writeAfterApproval))), log)
  ),
  feature("closing the entries of one plan", 50, async (n, log) => {
    const plan = toolscope.all(numbersBelow(n).map((i) => toolscope.settled(lose(i))))
    await toolscope.runSession(({ run }) => run(plan).then(() => "done"), { id: "job", log, tools })
    const inbox = toolscope.inboxOf(log)
    const { items } = await inbox.list({ limit: 1_000 })
    assert.strictEqual(items.length, Math.min(n, 1_000))
    return () => inSeries(items, ({ id }) => inbox.close(id, "happened"))
  }),
  feature("a retry after many writes", 50, async (n, log) => {
    const errors = [forbidden]
    const writeOrFail = writeWith("write", (i) => (i === n - 1 && errors.pop() ? Promise.reject(forbidden) : "sent"))
    const code: Code = ({ run }) => inSeries(numbersBelow(n), (i) => run(writeOrFail(i)).then(toolscope.unwrap))
    const runJob = () => toolscope.runSession(code, { id: "job", log, tools: [writeOrFail.tool] })
    await assert.rejects(runJob)
    return () => toolscope.retryJob(log, "job").then(runJob)
  }),
  feature("stopping many waiting jobs", 20, async (n, log) => {
    await inSeries(numbersBelow(n), (i) => suspend(({ run }) => run(writeAfterApproval(i)), log, `job ${i}`))
    return () => inSeries(numbersBelow(n), async (i) => assert.ok(await toolscope.stopJob(log, `job ${i}`)))
  })
]
