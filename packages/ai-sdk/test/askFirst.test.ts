/**
 * `holdRepeats: "ask"`. Each request has its own adapter, and its `claim` grants every approval, as in a process that has not seen it.
 */
import { assert, describe, expect, it, vi } from "@effect/vitest"
import { inboxOf, type Log, openLog, Refusal } from "@toolscope/promise"
import { type ModelMessage, tool } from "ai"
import * as z from "zod"
import { type Options, toolscope } from "../src/index.ts"
import { modelOf, said, stream } from "./support.ts"

const user: ModelMessage = { role: "user", content: "Mail Bob" }
const lost = () => Promise.reject(Object.assign(new Error("lost"), { status: 502 }))

const makeRoute = (log: Log | undefined, contract: object = {}, more: Options<any> = {}) => {
  const service = { mails: [] as Array<string>, answer: lost as () => Promise<unknown> }
  const mail = tool({
    inputSchema: z.object({ to: z.string().regex(/^[a-z]+$/) }),
    execute: ({ to }) => (service.mails.push(to), service.answer())
  })
  const options: Options<any> = {
    contracts: { mail: { effect: "destructive", isAnswer: () => false, ...contract } },
    toolApproval: { mail: "not-applicable" },
    holdRepeats: "ask",
    conversation: crypto.randomUUID(),
    claim: () => true,
    ...(log && { log }),
    ...more
  }
  const request = async (messages: Array<ModelMessage>, to?: string, passesApproval = true) => {
    const { toolApproval, tools } = await toolscope({ mail }, options)
    const { model, shown } = modelOf(...(to === undefined ? [] : [[said(crypto.randomUUID(), "mail", { to })]]))
    const ran = await stream({ model, tools, messages, ...(passesApproval && { toolApproval }) })
    return { ...ran, read: JSON.stringify(shown.at(-1)?.at(-1)) }
  }
  /** The model calls `mail`. `yes` sends the approval, if the user was asked. */
  const ask = async (to = "bob") => {
    const { messages, parts, read } = await request([user], to)
    const asked = parts.find(({ isAutomatic, type }) => type === "tool-approval-request" && isAutomatic !== true)
    const yes = (change = (text: string) => text) => {
      const response = { type: "tool-approval-response", approvalId: asked.approvalId, approved: true } as const
      return request([user, ...JSON.parse(change(JSON.stringify(messages))), { role: "tool", content: [response] }])
    }
    return { isAsked: asked !== undefined, read, warning: asked?.reason as string, yes }
  }
  return { ask, options, request, service }
}

describe.each([true, false])("log: %s", (hasLog) => {
  const afterLostMail = async (contract?: object) => {
    const log = hasLog ? await openLog() : undefined
    const route = makeRoute(log, contract)
    const first = await route.ask()
    assert.isFalse(first.isAsked)
    route.service.answer = () => Promise.resolve("sent")
    return { ...route, first, log }
  }

  it.each([{}, { identity: ["to"] }])("a yes allows one repeat, however often it is sent (%j)", async (contract) => {
    const { ask, first, service } = await afterLostMail(contract)
    assert.include(first.read, "asks them for it")
    const { warning, yes } = await ask()
    assert.match(warning, /^An equal call of .* may have happened\. \(ref\. \w{12}\)$/)
    assert.lengthOf(service.mails, 1)
    for (const _ of [1, 2]) await yes()
    assert.lengthOf(service.mails, 2)
  })

  it("of two tabs that say yes at once, one sends", async () => {
    const { ask, service } = await afterLostMail()
    await Promise.all([await ask(), await ask()].map(({ yes }) => yes()))
    assert.lengthOf(service.mails, 2)
  })

  it("an older yes allows nothing, and a new one knows of the repeat", async () => {
    const { ask, service } = await afterLostMail()
    const [older, newer] = [await ask(), await ask()]
    await newer.yes()
    assert.include((await older.yes()).read, "asks for their consent")
    assert.lengthOf(service.mails, 2)
    const { warning, yes } = await ask()
    assert.match(warning, /may have happened\.\n.* has succeeded\./)
    await yes()
    assert.lengthOf(service.mails, 3)
  })

  it("a yes is used up by a repeat that the service refuses, and a new one works", async () => {
    const { ask, service } = await afterLostMail()
    service.answer = () => Promise.reject(new Refusal("the mailbox is full"))
    const { yes } = await ask()
    for (const _ of [1, 2]) await yes()
    assert.lengthOf(service.mails, 2)
    await (await ask()).yes()
    assert.lengthOf(service.mails, 3)
  })

  it("a yes counts neither without its reference nor for other parameters", async () => {
    const { ask, service } = await afterLostMail()
    service.answer = lost
    await ask("eve")
    const { yes } = await ask()
    await yes((text) => text.replace(/\(ref\. \w+\)/, ""))
    await yes((text) => text.replace('"bob"', '"eve"'))
    assert.deepStrictEqual(service.mails, ["bob", "eve"])
  })

  it("asks about no other call, and about no equal call after a success", async () => {
    const { ask, service } = await afterLostMail()
    for (const _ of [1, 2]) assert.isFalse((await ask("eve")).isAsked)
    assert.deepStrictEqual(service.mails, ["bob", "eve", "eve"])
  })

  it("a keyed call runs under its earlier key, without a question", async () => {
    const { ask, service } = await afterLostMail({ repeat: "keyed" })
    assert.deepStrictEqual([(await ask()).isAsked, service.mails.length], [false, 2])
  })

  it("a probe that finds the first mail outranks a yes to a doubt", async () => {
    let isFound: boolean | undefined = undefined
    const { ask, service } = await afterLostMail({ probe: () => isFound, landsWithin: 0 })
    const { yes } = await ask()
    isFound = true
    await yes()
    assert.lengthOf(service.mails, 1)
    assert.include((await ask()).warning, "has happened")
  })
})

it("a yes to a doubt is no yes once an operator has found the mail, and is needless once they have ruled it out", async () => {
  for (const [as, mails] of [["happened", 1] as const, ["notHappened", 2] as const]) {
    await using log = await openLog()
    const { ask, service } = makeRoute(log)
    await ask()
    const { yes } = await ask()
    await inboxOf(log).close((await inboxOf(log).list()).items[0]!.id, as)
    await yes()
    assert.lengthOf(service.mails, mails)
  }
})

it("asks nobody under once, or about the write of another conversation", async () => {
  for (const contract of [{ once: true }, {}]) {
    await using log = await openLog()
    const [own, other] = [1, 2].map(() => makeRoute(log, { identity: ["to"], ...contract }))
    await own!.ask()
    const { isAsked, read } = await ("once" in contract ? own! : other!).ask()
    assert.deepStrictEqual([isAsked, own!.service.mails, other!.service.mails], [false, ["bob"], []])
    assert.notInclude(read, "asks for their consent")
  }
})

it("keeps duplicates blocked without ts.toolApproval, and warns", async () => {
  using errors = vi.spyOn(console, "error").mockReturnValue()
  const { request, service } = makeRoute(undefined)
  await request([user], "bob", false)
  assert.include((await request([user], "bob", false)).read, "Only a person can lift this block")
  assert.lengthOf(service.mails, 1)
  assert.include(errors.mock.calls.join(), "asks nobody")
})

it("refuses onRepeat and code beside it", async () => {
  for (const more of [{ onRepeat: () => true }, { code: () => ({}) }])
    await expect(toolscope({}, { holdRepeats: "ask", ...more } as never)).rejects.toThrow("neither code nor onRepeat")
})
