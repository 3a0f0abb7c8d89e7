/**
 * A sweep disturbs the unmarked requests of real clients, waits for them, and leaves all others alone.
 */
import * as NodeHttpClient from "@effect/platform-node/NodeHttpClient"
import { Contract, Fanout, Plan, Tool } from "@toolscope/core"
import { Http } from "@toolscope/node"
import { call, type SessionContext, tool, unwrap } from "@toolscope/promise"
import { Sweep } from "@toolscope/testing"
import * as Promises from "@toolscope/testing/promise"
import axios from "axios"
import * as Effect from "effect/Effect"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as HttpClient from "effect/http/HttpClient"
import type * as Layer from "effect/Layer"
import { hasSubscribers } from "node:diagnostics_channel"
import { readFile } from "node:fs/promises"
import { setTimeout as sleep } from "node:timers/promises"
import { inspect } from "node:util"
import { describe, expect, it, onTestFinished, vi } from "vitest"
import { type Account, serveBank } from "./bank.ts"

const openAccount = await serveBank()
const realFetch = fetch
const post = (url: string) => fetch(url, { method: "POST" })

type Subject = Sweep.FaultSubject<Account, unknown, unknown>
const sweep = (start: Subject["start"], invariant: Subject["invariant"], options: Sweep.FaultOptions = {}) =>
  Effect.runPromise(
    Sweep.everyFault(
      { setup: Effect.sync(openAccount), start, invariant },
      { traces: false, patience: 20_000, ...options }
    )
  )

const pay = (send: Effect.Effect<unknown, unknown>, name = "pay") =>
  Fanout.call(
    Tool.make(name, { contract: Contract.irreversible, handler: () => Effect.orDie(Effect.asVoid(send)) }),
    {}
  )
const payByFetch = ({ url }: Account) => pay(Effect.promise(() => post(`${url}/pay`)))
const atMostOnce = ({ entries }: Account) => entries.length <= 1

const layers: Record<string, Layer.Layer<HttpClient.HttpClient>> = {
  "HttpClient over fetch": FetchHttpClient.layer,
  "HttpClient over Undici": NodeHttpClient.layerUndici,
  "HttpClient over node:http": NodeHttpClient.layerNodeHttp
}

type Client = (url: string) => Effect.Effect<{ readonly status: number }, unknown>
const reading =
  (send: (url: string) => Promise<Response>): Client =>
  (url) =>
    Effect.tap(
      Effect.tryPromise(() => send(url)),
      (response) => Effect.tryPromise(() => response.json())
    )
const limited = Effect.timeout("10 seconds")
const clients: ReadonlyArray<readonly [string, Client]> = [
  ["fetch", (url) => limited(reading(post)(url))],
  [
    "fetch of a Request",
    (url) => limited(reading((url) => fetch(new Request(url, { method: "POST", body: "7" })))(url))
  ],
  [
    "a fetch that an SDK has kept",
    (url) => limited(reading((url) => realFetch(url, { method: "POST", body: "7" }))(url))
  ],
  [
    "axios",
    (url) => limited(Effect.tryPromise(() => axios.post(url, { cents: 7 }, { validateStatus: null, proxy: false })))
  ],
  ...Object.entries(layers).map(([name, layer]): [string, Client] => [
    name,
    (url) =>
      HttpClient.post(url).pipe(
        Effect.tap(({ json }) => json),
        limited,
        Effect.provide(layer)
      )
  ])
]

describe.each(clients)("%s under a timeout", (_, client) => {
  it.each([
    ["refusal of", "ECONNREFUSED", 0],
    ["lost answer of", "ECONNRESET", 1],
    ["503 before", "503", 0],
    ["503 after", "503", 1]
  ])("meets the %s its second request as %s, and no other fault", async (how, expected, acted) => {
    const seen: Array<string | undefined> = []
    const note = Effect.match({
      onSuccess: ({ status }: { readonly status: number }) => seen.push(String(status)),
      onFailure: (error) => seen.push(/ECONNRE[A-Z]+/.exec(inspect(error, { depth: 5 }))?.[0] ?? String(error))
    })
    await sweep(
      ({ url }) => pay(Effect.replicateEffect(note(client(`${url}/pay`)), 3)),
      ({ entries }) => expect([seen, entries.length]).toEqual([["200", expected, "200"], 2 + acted]),
      { only: [`${how} HTTP request of pay #2`] }
    )
  })
})

it.each(Object.entries(layers))("finds the retry of an %s, which never reads its answers", async (_, layer) => {
  const send = (url: string) =>
    HttpClient.HttpClient.use((client) => HttpClient.retryTransient(client, { times: 2 }).post(url))
  const report = sweep(({ url }) => pay(Effect.provide(send(`${url}/pay?token=secret`), layer)), atMostOnce)
  await expect(report).rejects.toThrow(/pay of `pay` arrived twice.*Does its client retry.*{ only/s)
  await expect(report).rejects.not.toThrow(/secret|silent/)
})

it("passes Http.tool, unless it takes a 503 for a refusal", async () => {
  const start =
    (statuses: Record<number, "nothing">) =>
    ({ url }: Account) =>
      Fanout.call(
        Http.tool("pay", {
          contract: Contract.irreversible,
          statuses,
          retry: 1,
          request: () => ({ method: "POST", url: `${url}/pay` })
        }),
        {}
      )
  expect((await sweep(start({}), atMostOnce)).summary).toContain("refused requests 1")
  await expect(sweep(start({ 503: "nothing" }), atMostOnce)).rejects.toThrow(/fault: .*503 after the service had acted/)
})

describe("remedies", () => {
  const booking =
    (careless?: "undo" | "probe") =>
    ({ url }: Account) => {
      const send = (from: string, method: string) =>
        Effect.tryPromise(async () => {
          const response = await fetch(`${url}/${from}`, { method, headers: { "idempotency-key": "one" } })
          if (!response.ok && careless !== from) throw new Error(`HTTP ${response.status}`)
          return (await response.text()).includes("book")
        })
      const Book = Tool.make("book", {
        contract: Contract.make({ effect: "additive" }),
        handler: () => Effect.orDie(send("book", "POST")),
        compensate: () => send("undo", "POST"),
        probe: () => send("probe", "GET")
      })
      return { program: Fanout.atomic(Effect.andThen(Fanout.call(Book, {}), Effect.fail("full"))), tools: [Book] }
    }
  const isUndone: Subject["invariant"] = ({ entries }, _, { looseEnds }) =>
    entries.at(-1) !== "book" || looseEnds.length > 0

  it("pass if they check the status", async () => {
    expect((await sweep(booking(), isUndone)).tried.flat()).toEqual(
      expect.arrayContaining([
        "503 after HTTP request of undo of book #1",
        "refusal of HTTP request of probe of book #1"
      ])
    )
  })

  it.each(["undo", "probe"] as const)("fail if the %s does not", async (careless) => {
    await expect(sweep(booking(careless), isUndone)).rejects.toThrow(
      `the ${careless} of \`book\` returned, although its request had failed`
    )
  })
})

describe("the clock", () => {
  it("stands while a body is decompressed, and for a request outside any tool", async () => {
    const send = (url: string) => limited(reading(post)(`${url}/zipped`))
    await sweep(
      ({ url }) => Effect.andThen(send(url), pay(send(url))),
      (_, exit) => expect(exit._tag).toBe("Success"),
      { only: [] }
    )
  })

  it.each<[string, () => Promise<unknown>]>([
    ["a timer", () => new Promise((resume) => setTimeout(resume, 100))],
    ["the promise of a timer", () => sleep(100)],
    ["a file", () => readFile(import.meta.filename)]
  ])("stands while a client under a timeout waits for %s, and so finds its retry", async (_, wait) => {
    const send = (url: string) => post(url).catch(() => wait().then(() => post(url)))
    const report = sweep(({ url }) => pay(limited(Effect.promise(() => send(`${url}/pay`)))), atMostOnce)
    await expect(report).rejects.toThrow("arrived twice")
  })

  it("does not wait for a timer that is cleared, or that is only a limit", async () => {
    const timers = Effect.sync(() => {
      clearTimeout(setTimeout(() => {}, 60_000))
      AbortSignal.timeout(60_000)
    })
    const { summary } = await sweep(() => pay(Effect.andThen(timers, Effect.sleep("1 second"))), atMostOnce)
    expect(summary).not.toContain("silent")
  })

  it.each(clients)("stands for the setup and the invariant, which use %s", async (_, client) => {
    const ask = ({ url }: Account) => client(`${url}/ask`)
    const subject = { setup: Effect.tap(Effect.sync(openAccount), ask), start: payByFetch, invariant: ask }
    const { tried } = await Effect.runPromise(Sweep.everyFault(subject, { traces: false, patience: 20_000 }))
    expect(tried.flat().filter((fault) => fault.includes("HTTP"))).toHaveLength(4)
  })

  it("stands in everyStep, which finds the leak after a request, each time at the same step", async () => {
    const subject = {
      setup: Effect.sync(() => ({ ...openAccount(), isOpen: false })),
      program: Effect.fnUntraced(function* (world: Account & { isOpen: boolean }) {
        yield* limited(reading(post)(world.url))
        world.isOpen = true
        yield* Effect.sleep(1)
        world.isOpen = false
      }),
      invariant: ({ isOpen }: { readonly isOpen: boolean }) => !isOpen
    }
    const find = Effect.flip(Sweep.everyStep(subject, { patience: 20_000 }))
    const [first, second] = await Effect.runPromise(Effect.all([find, find]))
    expect(first.reason._tag).toBe("InvariantFailed")
    expect(second.message).toContain(/{ only: \d+ }/.exec(first.message)![0])
  })

  it("moves on if the service never answers", async () => {
    const send = (url: string) => limited(Effect.promise((signal) => fetch(`${url}/silent`, { signal })))
    const { summary } = await sweep(
      ({ url }) => pay(send(url)),
      (_, exit) => exit._tag === "Failure",
      { only: [], patience: 100 }
    )
    expect(summary).toContain("a request of `pay` was silent for longer than patience")
  })

  it("does not take its own pause after a crash for the silence of a request", async () => {
    const Wait = Tool.make("wait", { contract: Contract.readOnly, handler: () => Effect.sleep("1 second") })
    const Note = Tool.make("note", { contract: Contract.irreversible, handler: () => Effect.void })
    // The notes are stored, and so crash, while `wait` runs and the unread body of `pay` is still on its way.
    const start = ({ url }: Account) =>
      Effect.gen(function* () {
        yield* Effect.forkChild(Fanout.call(Wait, {}))
        yield* pay(Effect.promise(() => post(`${url}/lateBody`)))
        for (let count = 0; count < 2; count++) yield* Fanout.call(Note, {})
      })
    const { summary } = await sweep(start, atMostOnce, { patience: 3_000 })
    expect(summary).not.toContain("silent")
  })

  it("does not take the real work of others for the silence of a tool that sleeps", async () => {
    const work = (millis: number) => Effect.promise(() => sleep(millis))
    const sleeper = pay(Effect.all([work(20), Effect.sleep("1 second"), work(20)]), "sleeper")
    const others = Effect.replicateEffect(pay(work(200), "other"), 11)
    const { summary } = await sweep(
      () => Effect.all([sleeper, others], { concurrency: 2 }),
      (_, exit) => exit._tag === "Success",
      { only: [], patience: 2_000 }
    )
    expect(summary).not.toContain("silent")
  })

  it("moves on if the real waits of one tool add up to its patience", async () => {
    const poll = Effect.andThen(
      Effect.promise(() => sleep(30)),
      Effect.sleep(1)
    )
    const { summary } = await sweep(() => pay(Effect.replicateEffect(poll, 20)), atMostOnce, {
      only: [],
      patience: 200
    })
    expect(summary).toContain("`pay` was silent for longer than patience")
  })

  it("lets a request land that nobody awaits", async () => {
    await sweep(
      ({ url }) => pay(Effect.sync(() => void post(`${url}/pay`))),
      ({ entries }) => expect(entries).toEqual(["pay"]),
      { only: [] }
    )
  })
})

it.each([
  ["fetch", post],
  ["axios", (url: string) => axios.post(url, {}, { proxy: false })]
] as const)("a dead process sends nothing through %s", async (_, send) => {
  let processes = 0
  const restarted = Promise.withResolvers<void>()
  await sweep(
    ({ url }) => {
      const number = ++processes
      if (number === 2) restarted.resolve()
      const slow = limited(
        Effect.promise(() => restarted.promise.then((): Promise<unknown> => send(`${url}/process${number}`)))
      )
      return Fanout.run(
        Plan.all(
          [Effect.orDie(Effect.asVoid(slow)), Effect.sleep(1)].map((effect) => Plan.effect(effect, Contract.readOnly))
        )
      )
    },
    ({ entries }) => expect(entries).toEqual(["process2"]),
    { only: ["crash after log write #2"] }
  )
})

describe("everything else", () => {
  const expectRestored = () => {
    expect(globalThis.fetch).toBe(realFetch)
    expect(["undici:request:create", "http.client.request.created"].filter(hasSubscribers)).toEqual([])
  }

  it("requests beside two sweeps, and those of their invariants, are untouched", async () => {
    const bystander = openAccount()
    const asksTheBank = ({ url }: Account) => Effect.promise(async () => (await fetch(url)).ok)
    const alone = await sweep(payByFetch, asksTheBank)
    const both = Promise.all([sweep(payByFetch, asksTheBank), sweep(payByFetch, asksTheBank)])
    const statuses: Array<number> = []
    do statuses.push((await post(bystander.url)).status, (await axios.post(bystander.url, {}, { proxy: false })).status)
    while ((await Promise.race([both, sleep(1)])) === undefined)
    expect(await both).toEqual([alone, alone])
    expect(statuses).toEqual(bystander.entries.map(() => 200))
    expectRestored()
  })

  it("is restored after a failure and after an interruption", async () => {
    await expect(sweep(payByFetch, () => false)).rejects.toThrow("invariant")
    expectRestored()
    const endless = Sweep.everyFault({ setup: Effect.void, start: () => pay(Effect.never), invariant: () => true })
    await Effect.runPromise(Effect.timeoutOption(endless, 20))
    expectRestored()
  })

  it("a fake fetch is disturbed too, and stays in place", async () => {
    onTestFinished(() => void (globalThis.fetch = realFetch))
    const fake = vi.fn(() => sleep(2, Response.json({})))
    const start = (account: Account) => {
      globalThis.fetch = fake
      return payByFetch(account)
    }
    expect((await sweep(start, () => vi.isMockFunction(fetch))).summary).toContain("refused requests 1")
    expect(globalThis.fetch).toBe(fake)
  })
})

it("a pass names the requests that it has spared", async () => {
  const marked = Sweep.request(Effect.void, () => "lost")
  const start = (account: Account) =>
    Effect.all([
      Effect.promise(() => fetch(account.url)),
      payByFetch(account),
      pay(marked, "mail"),
      pay(Effect.void, "store")
    ])
  expect((await sweep(start, atMostOnce)).summary).toMatch(
    /no request of store was disturbed \(mark.*outside any tool.*\(pass depth: 2\)/
  )
})

it("disturbs the handler, the commit, the undo and the probe of a tool of promises", async () => {
  const start = ({ url }: Account) => {
    const send = async () => (await fetch(url)).ok
    const book = tool({
      name: "book",
      contract: { effect: "additive", commit: "marked", compensate: send, probe: send },
      execute: (_, { commit }) => send().then(() => commit(send))
    })
    const program = ({ atomic, run }: SessionContext) => atomic(async () => unwrap(await run(call(book))))
    return { program, tools: [book] }
  }
  const { tried } = await Promises.everyFault({ setup: openAccount, start, invariant: () => true })
  for (const sender of ["book", "commit of book", "undo of book", "probe of book"])
    expect(tried.flat()).toContain(`503 after HTTP request of ${sender} #1`)
})

it("an outage outlasts a client's own retries, and reaches the code behind them", async () => {
  const withFallback = ({ url }: Account) => {
    const send = (path: string) => Effect.tryPromise(() => post(`${url}/${path}`))
    return pay(Effect.catch(Effect.retry(send("pay"), { times: 4 }), () => Effect.sync(() => fallbacks++)))
  }
  let fallbacks = 0
  await expect(sweep(withFallback, () => fallbacks === 0)).rejects.toThrow("outage from HTTP request of pay #1")
})
