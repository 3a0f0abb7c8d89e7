/**
 * Programs of several runs that survive their process. Each `runSession` over the same log stands for another process.
 */
import { assert, describe, it } from "@effect/vitest"
import { Fanout, Log, Plan, Session, type Tool } from "@toolscope/core"
import {
  all,
  answer,
  atomic,
  call,
  contract,
  type ExecuteContext,
  LogError,
  openLog,
  run as runOnce,
  runSession,
  type RunSessionOptions,
  type SessionContext,
  SessionError,
  SuspendedError,
  tool
} from "@toolscope/promise"
import * as Effect from "effect/Effect"
import { EventEmitter, once } from "node:events"
import { setTimeout as sleep } from "node:timers/promises"
import { agent, noUnhandled, room } from "./asking.ts"

noUnhandled()

const asks = agent(async ({ ask }) => ask(room), contract.readOnly, "asks")
const start = async (options: Partial<RunSessionOptions> = {}) => {
  const log = await openLog()
  return {
    log,
    run: <A>(program: (session: SessionContext) => Promise<A>) =>
      runSession(program, { id: "s", log, tools: [asks], ifRunning: "takeOver", ...options }),
    answer: (question: string, json: unknown) => answer(log, "s", question, json)
  }
}
const errorOf = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    () => assert.fail("it did not reject"),
    (error: unknown) => error
  )
const questionsOf = async (promise: Promise<unknown>): Promise<ReadonlyArray<string>> => {
  const error = await errorOf(promise)
  assert(error instanceof SuspendedError, String(error))
  return error.questions.map(({ id }) => id)
}

describe("a program in a stored session", () => {
  it("continues with the run that was suspended, and does not repeat the ones before it", async () => {
    let counted = 0
    const counts = agent(() => ++counted, contract.readOnly, "counts")
    const session = await start({ tools: [asks, counts] })
    const program = async ({ run }: SessionContext) => {
      const first = await run(all({ a: call(asks), n: call(counts) }))
      const second = await run(all({ b: call(asks) }))
      return [first.value, second.value, first.runId, second.runId]
    }
    assert.deepStrictEqual(await questionsOf(session.run(program)), ["s.1/a?0"])
    await session.answer("s.1/a?0", 1)
    assert.deepStrictEqual(await questionsOf(session.run(program)), ["s.2/b?0"])
    await session.answer("s.2/b?0", 2)
    const end = [{ a: 1, n: 1 }, { b: 2 }, "s.1", "s.2"]
    assert.deepStrictEqual(await session.run(program), end)
    assert.deepStrictEqual([await session.run(program), counted], [end, 1])
  })

  it("undoes what a call did in a fan-out of its own, if the call was being stopped when its process ended", async () => {
    const ledger: Array<string> = []
    const book = tool({
      name: "book",
      contract: { effect: "mutating", compensate: () => ledger.push("cancelled") },
      execute: () => ledger.push("booked")
    })
    let isStopped = () => {}
    const stopped = new Promise<void>((resolve) => (isStopped = resolve))
    const trip = agent(
      async ({ fanout, signal }) => {
        signal.addEventListener("abort", isStopped)
        await fanout(call(book))
        await new Promise(() => {})
      },
      { effect: "mutating", commit: "marked", compensate: () => {} },
      "trip"
    )
    const fails = agent(
      async () => {
        while (ledger.length === 0) await sleep(1)
        throw new Error("no")
      },
      contract.readOnly,
      "fails"
    )
    const session = await start({ tools: [book, trip, fails] })
    const program = async ({ run }: SessionContext) =>
      (await run(atomic(all({ trip: call(trip), fails: call(fails) })), { drain: 60_000 })).status
    const earlier = errorOf(session.run(program))
    await stopped
    assert.strictEqual(await session.run(program), "failed")
    assert.instanceOf(await earlier, LogError)
    assert.deepStrictEqual(ledger, ["booked", "cancelled"])
  })

  it("asks onQuestion for what earlier processes left open", async () => {
    const seen: Array<string> = []
    const log = await openLog()
    const program = async ({ run }: SessionContext) => (await run(all({ a: call(asks), b: call(asks) }))).value
    const options = { id: "s", log, tools: [asks] }
    await questionsOf(runSession(program, options))
    await answer(log, "s", "s.1/a?0", 1)
    const value = await runSession(program, {
      ...options,
      onQuestion: ({ id }, { answer }) => {
        seen.push(id)
        return answer(id, 2)
      }
    })
    assert.deepStrictEqual([value, seen], [{ a: 1, b: 2 }, ["s.1/b?0"]])
  })

  it("is left when it is suspended: what it awaits rejects, so that it can release what it holds", async () => {
    const log: Array<unknown> = []
    const session = await start()
    let left: Promise<unknown> | undefined
    const program = ({ run, step }: SessionContext) => {
      const body = async () => {
        try {
          return await run(call(asks))
        } catch (error) {
          log.push(error)
          // nothing starts in a program after it has been left
          return await step("late", () => log.push("late"))
        } finally {
          log.push("released")
        }
      }
      return (left = body())
    }
    const error = await errorOf(session.run(program))
    assert.strictEqual(await errorOf(left!), error)
    assert.deepStrictEqual(log, [error, "released"])
  })

  it("rejects with what the program throws", async () => {
    const session = await start()
    const mistake = new Error("no")
    assert.strictEqual(
      await errorOf(
        session.run(async () => {
          throw mistake
        })
      ),
      mistake
    )
  })

  it("stops what the program did not await", async () => {
    const session = await start()
    let forgotten: Promise<unknown> | undefined
    const slow = agent(({ signal }) => sleep(60_000, undefined, { signal }), contract.readOnly, "slow")
    await session.run(async ({ run }) => {
      forgotten = run(call(slow), { tools: [slow] })
      await sleep(1)
    })
    const error = await errorOf(forgotten!)
    assert(error instanceof SessionError)
    assert.strictEqual(error.reason._tag, "Closed")
  })

  it("rejects with a LogError if it asks for something else than before", async () => {
    const session = await start()
    await questionsOf(session.run(({ run }) => run(call(asks))))
    const error = await errorOf(session.run(({ run }) => run(all([call(asks)]))))
    assert(error instanceof LogError)
    assert.strictEqual(error.reason._tag, "Diverged")
  })

  it("rejects with a TypeError if an option is missing or wrong", async () => {
    const log = await openLog()
    const wrongs: ReadonlyArray<[Promise<unknown>, string]> = [
      [runSession(1 as never, { id: "s", log, tools: [] }), "runSession(): the program must be a function, got 1"],
      [
        runSession(() => 1, { log, tools: [] } as never),
        "runSession(): the id of the session must be a non-empty string, got undefined"
      ],
      [
        runSession(({ run }) => run(call(asks), { runId: "r" } as never), { id: "s", log, tools: [] }),
        'run(): unknown option "runId"; the options are tools, signal, abandon, approval, author, timeout, approvalExpires, approveFirst, final, drain, undo, concurrency, budget'
      ],
      [
        runSession(({ step }) => step("", () => 1), { id: "t", log, tools: [] }),
        'step(): name must be a non-empty string, got ""'
      ]
    ]
    for (const [promise, message] of wrongs) {
      const error = await errorOf(promise)
      assert(error instanceof TypeError)
      assert.strictEqual(error.message, message)
    }
  })
})

describe("an aborted program", () => {
  /** Sends two mails, one after the other. The first abort comes while the first is being sent. */
  const start = async (onAbort?: RunSessionOptions["onAbort"]) => {
    const log = await openLog()
    const sent: Array<string> = []
    const mail = (to: string) =>
      agent(
        async () => {
          if (sent.length === 0) stop.abort("SIGTERM")
          await sleep(20)
          sent.push(to)
        },
        contract.irreversible,
        to
      )
    const [ada, bob] = [mail("Ada"), mail("Bob")]
    const stop = new AbortController()
    const program = async ({ run }: SessionContext) => {
      const first = await run(call(ada))
      const second = await run(call(bob))
      return [first.status, second.status]
    }
    const rest = onAbort === undefined ? {} : { onAbort }
    const options = { id: "s", log, tools: [ada, bob], ...rest }
    const error = await errorOf(runSession(program, { ...options, signal: stop.signal }))
    return { error, sent, again: () => runSession(program, options) }
  }

  it("rejects with the reason of its signal, and stops its calls for good", async () => {
    const { again, error, sent } = await start()
    assert.strictEqual(error, "SIGTERM")
    assert.deepStrictEqual(await again(), ["interrupted", "succeeded"])
    assert.deepStrictEqual(sent, ["Ada", "Bob"])
  })

  it("can be handed over: running calls end, and the next process continues", async () => {
    const { again, error, sent } = await start("handOver")
    assert.deepStrictEqual([error, sent], ["SIGTERM", ["Ada"]])
    assert.deepStrictEqual(await again(), ["succeeded", "succeeded"])
    assert.deepStrictEqual(sent, ["Ada", "Bob"])
  })

  it("asks a function what the abort means", async () => {
    const reasons: Array<unknown> = []
    const { again } = await start((reason) => {
      reasons.push(reason)
      return "handOver"
    })
    assert.deepStrictEqual([reasons, await again()], [["SIGTERM"], ["succeeded", "succeeded"]])
  })
})

describe("an approved payment, if its program is aborted", () => {
  for (const when of ["before it starts", "while it replays"])
    for (const [onAbort, status] of [
      ["stop", "interrupted"],
      ["handOver", "succeeded"]
    ] as const)
      it(`${when} with "${onAbort}", does not start, and then ends as ${status}`, async () => {
        let paid = 0
        const pay = tool({ name: "pay", contract: contract.irreversible, approval: "always", execute: () => ++paid })
        const options = { id: "s", log: await openLog(), tools: [pay] }
        const stop = new AbortController()
        let between = () => {}
        const program = async ({ run, step }: SessionContext) => {
          await step("think", () => 1)
          between()
          return (await run(call(pay))).status
        }
        await answer(options.log, "s", (await questionsOf(runSession(program, options)))[0]!, true)
        between = () => stop.abort("gone")
        if (when === "before it starts") between()
        assert.strictEqual(await errorOf(runSession(program, { ...options, signal: stop.signal, onAbort })), "gone")
        assert.strictEqual(paid, 0)
        assert.strictEqual(await runSession(program, options), status)
      })
})

it("an abort of a replaced process does not stop the new owner", async () => {
  const [hasBegun, mayEnd] = [new EventEmitter(), new EventEmitter()]
  const slow = agent(({ signal }) => {
    setImmediate(() => hasBegun.emit("now"))
    return Promise.race([once(mayEnd, "now"), once(signal, "abort")])
  })
  const options = { id: "s", log: await openLog(), tools: [slow] }
  const program = async ({ run }: SessionContext) => (await run(call(slow))).status
  const stop = new AbortController()
  const old = errorOf(runSession(program, { ...options, signal: stop.signal }))
  await once(hasBegun, "now")
  const next = runSession(program, { ...options, ifRunning: "takeOver" })
  await once(hasBegun, "now")
  stop.abort("gone")
  await old
  mayEnd.emit("now")
  assert.strictEqual(await next, "succeeded")
})

it("an abort during a replay stops every parallel branch", async () => {
  const look = agent(() => 1, contract.readOnly, "look")
  const session = await start({ tools: [asks, look] })
  const program = async ({ run }: SessionContext) => {
    const reports = await Promise.all([run(call(asks)), run(call(look)).then(() => run(call(asks)))])
    return reports.map(({ status }) => status)
  }
  await questionsOf(session.run(program))
  const options = { id: "s", log: session.log, tools: [asks, look], signal: AbortSignal.abort("gone") }
  assert.strictEqual(await errorOf(runSession(program, options)), "gone")
  assert.deepStrictEqual(await session.run(program), ["interrupted", "interrupted"])
})

it("an abort ends a program whose replay never catches up", async () => {
  const session = await start({ drain: 0, signal: AbortSignal.abort("gone") })
  await questionsOf(runSession(({ run }) => run(call(asks)), { id: "s", log: session.log, tools: [asks] }))
  assert.strictEqual(await errorOf(session.run(() => new Promise(() => {}))), "gone")
})

it("a new program whose signal is aborted starts nothing", async () => {
  let paid = 0
  const pay = agent(() => ++paid, contract.irreversible)
  for (const onAbort of ["stop", "handOver"] as const) {
    const session = await start({ tools: [pay], signal: AbortSignal.abort("gone"), onAbort })
    assert.deepStrictEqual([await errorOf(session.run(({ run }) => run(call(pay)))), paid], ["gone", 0])
  }
})

describe("a step", () => {
  /** Runs the program in two processes. Both must receive the same answer from the step. */
  const twice = async (call: () => unknown) => {
    const session = await start()
    const seen: Array<unknown> = []
    const program = async ({ run, step }: SessionContext) => {
      seen.push(await step("choose", call).catch((error: unknown) => String(error)))
      await run({ call: "asks" })
    }
    await questionsOf(session.run(program))
    await session.answer("s.2/?0", 1)
    await session.run(program)
    return seen
  }

  it("happens once, and its answer is the same in every process", async () => {
    let calls = 0
    assert.deepStrictEqual(await twice(async () => ({ best: ++calls })), [{ best: 1 }, { best: 1 }])
    assert.deepStrictEqual(await twice(() => null), [null, null])
    assert.deepStrictEqual(await twice(() => {}), [undefined, undefined])
  })

  it("that fails does so in every process, with the same message", async () => {
    let calls = 0
    const fails = async () => {
      throw new Error(`no ${++calls}`)
    }
    assert.deepStrictEqual(await twice(fails), ["Error: no 1", "Error: no 1"])
  })

  it("must answer with data", async () => {
    const message = 'step(): the answer of "choose" must be JSON, a Date, a Map, a Set or a bigint, got an object'
    assert.strictEqual((await twice(() => new EventEmitter()))[0], `TypeError: ${message}`)
    assert.include((await twice(() => ({ sent: new Set([/a/]) })))[0], '"choose" at /sent/0 must be JSON')
  })

  it("keeps dates, maps, sets and bigints", async () => {
    const value = { at: new Date(0), cents: new Map([["Ada", new Set([1n])]]) }
    assert.deepStrictEqual(await twice(() => value), [value, value])
  })

  it("may answer with fields that are undefined", async () => {
    assert.deepStrictEqual(await twice(() => ({ text: "hi", refusal: undefined })), [{ text: "hi" }, { text: "hi" }])
  })

  it("that fails during a handover runs again, because the shutdown may have caused its failure", async () => {
    const shutdown = new AbortController()
    const options = { id: "s", log: await openLog(), tools: [], drain: "1 hour" } as const
    const think = async () => {
      await sleep(0)
      if (shutdown.signal.aborted) return "an answer"
      shutdown.abort("SIGTERM")
      throw new Error("aborted")
    }
    const program = ({ step }: SessionContext) => step("think", think)
    const first = runSession(program, { ...options, signal: shutdown.signal, onAbort: "handOver" })
    assert.strictEqual(await errorOf(first), "SIGTERM")
    assert.strictEqual(await runSession(program, options), "an answer")
  })
})

describe("code that a replay skips", () => {
  it("keeps the fan-outs of a commit apart from those of its handler, even after an await", async () => {
    let paid = 0
    const pay = tool({ name: "pay", contract: contract.irreversible, execute: () => ++paid })
    const twice = agent(
      async ({ ask, commit, fanout }) => {
        const inside = commit(async () => {
          await sleep(2)
          return (await fanout(call(pay))).value
        })
        const values = [await inside, (await fanout(call(pay))).value]
        await ask(room)
        return values
      },
      { effect: "additive", commit: "marked" }
    )
    const { answer, run } = await start({ tools: [twice, pay] })
    const program = async ({ run }: SessionContext) => (await run(call(twice))).value
    const error = await run(program).catch((error: unknown) => error)
    assert.instanceOf(error, SuspendedError)
    await answer(error.questions[0]!.id, 204)
    assert.deepStrictEqual([await run(program), paid], [[1, 2], 2])
  })

  const marked = { effect: "additive", commit: "marked" } as const
  const inside = {
    commit: ({ commit }: ExecuteContext) => commit(() => 1),
    ask: ({ ask }: ExecuteContext) => ask(room)
  }
  for (const [name, request] of Object.entries(inside)) {
    const nested = agent(
      (given) => given.commit(() => sleep(1).then(() => request(given).then(String, String))),
      marked
    )
    const refusal = `TypeError: ${name}(): cannot be called inside a commit`

    it(`may not ${name} inside a commit`, async () => {
      const { run } = await start({ tools: [nested] })
      assert.include((await run(({ run }) => run(call(nested)))).value, refusal)
    })

    it(`may not ${name} inside a commit, if an Effect program stores the session`, async () => {
      const program = Fanout.run(Plan.call(nested as unknown as Tool.Tool<string, {}, string, never, never>))
      assert.include(await Effect.runPromise(Session.run(program, { id: "s", log: Log.memory() })), refusal)
    })
  }

  it("runs the fan-out of an undo, although the attempt has ended", async () => {
    let cancelled = 0
    const cancel = tool({ name: "cancel", contract: contract.idempotent, execute: () => ++cancelled })
    const books = agent(
      async ({ commit, fanout }) => {
        await commit(() => {}, { compensate: () => fanout(call(cancel)) })
        throw new Error("sold out")
      },
      { ...marked, compensate: "atCommit" }
    )
    await runOnce(atomic(call(books)), { tools: [books, cancel] })
    await (await start({ tools: [books, cancel] })).run(({ run }) => run(atomic(call(books))))
    assert.strictEqual(cancelled, 2)
  })

  it("keeps the fan-out of a probe apart from those of its handler, and rejects the failed commit again", async () => {
    let mails = 0
    const lookup = tool({ name: "lookup", contract: contract.readOnly, execute: () => true })
    const mail = tool({ name: "mail", contract: contract.irreversible, execute: () => ++mails })
    const pays = agent(async ({ ask, commit, fanout }) => {
      const lost = () => Promise.reject(Object.assign(new Error("no answer"), { code: "ECONNRESET" }))
      const probe = async () => (await fanout(call(lookup))).value === true
      const code = await commit(lost, { probe }).catch((error: unknown) => (error as { code: string }).code)
      return [code, (await fanout(call(mail))).value, await ask(room)]
    }, marked)
    const { answer, run } = await start({ tools: [pays, lookup, mail] })
    const program = async ({ run }: SessionContext) => (await run(call(pays))).value
    await answer((await questionsOf(run(program)))[0]!, 204)
    assert.deepStrictEqual(await run(program), ["ECONNRESET", 1, 204])
  })

  const requests: Record<string, (session: SessionContext) => Promise<unknown>> = {
    run: ({ run }) => run(call(asks)),
    step: ({ step }) => step("inner", () => 1)
  }
  for (const [name, request] of Object.entries(requests)) {
    const refused = async (session: SessionContext) => {
      await sleep(1)
      return request(session).then(() => "accepted", String)
    }

    it(`may not call ${name} inside a step`, async () => {
      const { run } = await start()
      const said = await run((session) => session.step("outer", () => refused(session)))
      assert.include(said, `TypeError: ${name}(): cannot be called inside a step`)
    })

    it(`may not call ${name} inside a tool`, async () => {
      const { run } = await start()
      const { value } = await run((session) => {
        const inner = tool({ name: "inner", contract: contract.readOnly, execute: () => refused(session) })
        return session.run(call(inner), { tools: [inner] })
      })
      assert.include(value, `TypeError: ${name}(): cannot be called inside a tool`)
    })
  }

  it("may not call step inside an undo or a question callback", async () => {
    const said: Array<string> = []
    let session: SessionContext
    const refused = async () => void said.push(await session.step("inner", () => "accepted").catch(String))
    const books = agent(
      async ({ commit }) => {
        await commit(() => {})
        await commit(() => {}, { compensate: refused })
        throw new Error("sold out")
      },
      { effect: "additive", commit: "marked", compensate: refused }
    )
    const { run } = await start({
      tools: [books],
      onQuestion: ({ id }, { answer }) => refused().then(() => answer(id, true))
    })
    await run((given) => (session = given).run(atomic(call(books)), { approval: "always" }))
    assert.lengthOf(said, 3)
    for (const text of said) assert.include(text, "TypeError: step(): cannot be called inside a callback")
  })

  it("may start a commit from a queue that another commit drains, if nothing is stored", async () => {
    const queued = agent(
      ({ commit }) =>
        new Promise((resolve) => {
          const next = () => resolve(commit(() => "second"))
          void commit(() => sleep(1).then(next))
        }),
      { effect: "additive", commit: "marked" }
    )
    assert.strictEqual((await runOnce(call(queued), { tools: [queued] })).value, "second")
  })

  it("may run in parallel with other steps, and may run a nested program", async () => {
    const [outer, inner] = [await start(), await start()]
    const values = await outer.run(({ step }) =>
      Promise.all([
        step("slow", () => sleep(5).then(() => inner.run(({ step }) => step("inner", () => 1)))),
        sleep(1).then(() => step("beside", () => 2))
      ])
    )
    assert.deepStrictEqual(values, [1, 2])
  })
})

it("refuses an answer that is not JSON, and keeps the question open", async () => {
  const session = await start()
  const program = ({ run }: SessionContext) => run(call(asks))
  const open = await questionsOf(session.run(program))
  for (const value of [1n, NaN, undefined, { rooms: [new Date(0)] }])
    assert.match(
      String(await errorOf(session.answer(open[0]!, value))),
      /^TypeError: answer\(\): the answer .*must be JSON/
    )
  assert.deepStrictEqual(await questionsOf(session.run(program)), open)
})

it("patched() keeps the old path of a job that waits, and gives a new job the new one", async () => {
  const changed = async ({ patched, run, step }: SessionContext) => {
    const insurance = patched("insure") ? await step("insure", () => "insured") : "uninsured"
    await run(call(asks))
    return insurance
  }
  const finishAfter = async (first: (session: SessionContext) => Promise<unknown>) => {
    const session = await start()
    const { questions } = (await errorOf(session.run(first))) as SuspendedError
    await session.answer(questions[0]!.id, 204)
    return session.run(changed)
  }
  assert.strictEqual(await finishAfter(({ run }) => run(call(asks))), "uninsured")
  assert.strictEqual(await finishAfter(changed), "insured")
})
