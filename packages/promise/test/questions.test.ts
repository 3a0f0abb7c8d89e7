/**
 * Handlers ask, and people answer while the run waits.
 */
import { assert, describe, it } from "@effect/vitest"
import { setTimeout as sleep } from "node:timers/promises"
import {
  all,
  call,
  contract,
  DeniedError,
  type ExecuteContext,
  openSession,
  type QuestionOptions,
  run,
  settled,
  tool
} from "@toolscope/promise"
import * as z from "zod"
import { knownIds } from "../../core/test/support.ts"
import {
  agent,
  marked,
  noUnhandled,
  orders,
  outcomes,
  reasonOf,
  room,
  scene,
  sceneEnd,
  states,
  suspended
} from "./asking.ts"

noUnhandled()
const [r, s] = knownIds("r", "s")

const sceneIds = [`${r}/one?0`, `${r}/two?0`, `${r}/three?0`]

describe("three questions in one run, beside other calls", () => {
  it("all reach the caller, and can be answered in any order while the run continues", async () => {
    for (const order of orders(sceneIds)) {
      const { plan, runs, tools } = scene()
      const seen: Array<string> = []
      const report = await run(plan, {
        tools,
        runId: "r",
        onQuestion: async ({ id }, { answer, deny }) => {
          if (seen.push(id) < 3) return
          await deny(order[0]!, { by: "Ada", reason: "full" })
          await answer(order[1]!, 1, { by: "Bob" })
          await answer(order[2]!, 2)
        }
      })
      assert.deepStrictEqual([...seen].sort(), [...sceneIds].sort())
      assert.deepStrictEqual(outcomes(report), sceneEnd(order[0]!))
      assert.deepStrictEqual(new Set(Object.values(runs)), new Set([1]))
      const { by, reason } = report.questions.find(({ id }) => id === order[0])!
      assert.deepStrictEqual([by, reason], ["Ada", "full"])
    }
  })
})

describe("a reply to a question", () => {
  it("rejects with a typed error if the question is unknown or answered already, or the answer is malformed", async () => {
    const its = agent(async ({ ask }) => ask(room))
    const refusals: Array<unknown> = []
    const report = await run(call(its), {
      tools: [its],
      runId: "r",
      onQuestion: async ({ id }, { answer, deny }) => {
        refusals.push(await reasonOf(answer(`${r}/b?0`, 1)))
        refusals.push(await reasonOf(answer(id, "204")))
        await answer(id, 204, { by: "Ada" })
        refusals.push(await reasonOf(answer(id, 205)))
        refusals.push(await reasonOf(deny(id)))
      }
    })
    assert.deepStrictEqual([report.value, states(report)], [204, [`${r}/?0 answered`]])
    await sleep(1)
    const message = "Invalid input: expected number, received string"
    assert.deepStrictEqual(refusals, [
      { _tag: "UnknownQuestion", id: `${r}/b?0`, open: [`${r}/?0`] },
      { _tag: "MalformedAnswer", id: `${r}/?0`, issues: [{ pointer: "", message }] },
      { _tag: "AlreadyAnswered", id: `${r}/?0`, by: "Ada" },
      { _tag: "AlreadyAnswered", id: `${r}/?0`, by: "Ada" }
    ])
  })

  it("causes no unhandled rejection if it is refused and nobody awaits it", async () => {
    const its = agent(async ({ ask }) => ask(room))
    const report = await run(call(its), {
      tools: [its],
      signal: AbortSignal.timeout(30),
      onQuestion: ({ id }, { answer }) => {
        void answer(id, "204")
        void answer("nobody", 1)
      }
    })
    assert.deepStrictEqual([report.status, report.questions[0]?.state], ["interrupted", "withdrawn"])
  })

  it("is transformed by the schema of the question", async () => {
    const its = agent(async ({ ask }) => (await ask({ prompt: "When?", schema: z.coerce.date() })).getFullYear())
    const { value } = await run(call(its), {
      tools: [its],
      onQuestion: ({ id, schema }, { answer }) => {
        assert.deepStrictEqual(schema, {})
        return answer(id, "2026-11-22T12:00:00Z")
      }
    })
    assert.strictEqual(value, 2026)
  })
})

describe("a handler that asks", () => {
  it("gets a refusal as a DeniedError from ask(), and as a value from askResult()", async () => {
    let seen: unknown
    const lets = agent(
      async ({ ask }) => {
        try {
          return await ask(room)
        } catch (error) {
          seen = error
          throw error
        }
      },
      marked,
      "lets"
    )
    const knows = agent(({ askResult }) => askResult(room), contract.readOnly, "knows")
    const late = agent(({ askResult }) => askResult({ ...room, expires: 5 }), contract.readOnly, "late")
    const report = await run(all({ lets: settled(call(lets)), knows: call(knows), late: call(late) }), {
      tools: [lets, knows, late],
      onQuestion: ({ id, tool }, { deny }) => (tool === "late" ? undefined : deny(id, { by: "Ada", reason: "full" }))
    })
    assert.deepStrictEqual(outcomes(report), ["/lets Denied", "/knows Succeeded", "/late Succeeded"])
    assert(seen instanceof DeniedError)
    assert.deepStrictEqual(
      [seen.expired, seen.by, seen.why, seen.message],
      [false, "Ada", "full", "denied by Ada: full"]
    )
    assert.deepStrictEqual(report.calls[1]?.value, { _tag: "Denied", expired: false, by: "Ada", why: "full" })
    assert.deepStrictEqual(report.calls[2]?.value, { _tag: "Denied", expired: true, why: "nobody answered in time" })
  })

  it("gets the reason of a stop, and its question is withdrawn with that reason", async () => {
    let seen: unknown
    const its = agent(({ ask }) =>
      ask(room).catch((error: unknown) => {
        seen = error
        throw error
      })
    )
    const fails = agent(
      async () => {
        await sleep(10)
        throw new Error("no")
      },
      contract.readOnly,
      "fails"
    )
    const report = await run(all({ a: call(its), bad: call(fails) }), { tools: [its, fails], runId: "r" })
    assert.deepStrictEqual(outcomes(report), ["/a Cancelled", "/bad Failed"])
    assert.deepStrictEqual(seen, { source: "sibling", call: "/bad", reason: "an essential call failed" })
    assert.deepStrictEqual(
      [states(report), report.questions[0]?.reason],
      [[`${r}/a?0 withdrawn`], "an essential call failed"]
    )
    assert.deepStrictEqual([report.drained, report.calls[0]?.afterStop], [true, undefined])
  })

  it("fails if its tool commits at start, because it would act again when the run continues", async () => {
    const its = agent(async ({ ask }) => ask(room), contract.idempotent)
    const { calls, questions } = await run(call(its), { tools: [its] })
    assert.deepStrictEqual([questions, calls[0]?.error?._tag], [[], "ContractViolation"])
  })

  it("holds no permit while it waits, and its timeout is paused", async () => {
    const its = agent(async ({ ask }) => ask(room))
    let ended = false
    const quick = agent(
      () => {
        ended = true
      },
      contract.readOnly,
      "quick"
    )
    const report = await run(all({ a: call(its), b: call(quick) }), {
      tools: [its, quick],
      concurrency: 1,
      timeout: 40,
      onQuestion: async ({ id }, { answer }) => {
        await sleep(120)
        assert.isTrue(ended)
        await answer(id, 1)
      }
    })
    assert.deepStrictEqual(outcomes(report), ["/a Succeeded", "/b Succeeded"])
  })

  it("can ask several questions at once, and a retry does not ask them again", async () => {
    let attempts = 0
    const its = agent(async ({ ask }) => {
      const answers = await Promise.all([ask(room), ask({ ...room, prompt: "And?" })])
      if (++attempts === 1) throw new Error("again")
      return answers
    })
    let asked = 0
    const report = await run(call(its, {}, { retry: 1 }), {
      tools: [its],
      onQuestion: ({ id }, { answer }) => answer(id, ++asked)
    })
    assert.deepStrictEqual([report.value, asked, attempts], [[1, 2], 2, 2])
  })

  it("can end without awaiting its answer, which withdraws the question", async () => {
    for (const wait of [0, 10]) {
      let kept: ExecuteContext | undefined
      let asked: Promise<number> | undefined
      const its = agent(async (context) => {
        kept = context
        asked = context.ask(room)
        if (wait > 0) await sleep(wait)
        return "ended"
      })
      const report = await run(call(its), { tools: [its], runId: "r", onQuestion: () => {} })
      assert.deepStrictEqual([report.value, states(report)], ["ended", [`${r}/?0 withdrawn`]])
      const tag = (error: unknown) => (error as { readonly reason: { readonly _tag: string } }).reason._tag
      assert.strictEqual(await asked!.then(() => "answered", tag), "ContractViolation")
      assert.strictEqual(await kept!.ask(room).then(() => "answered", tag), "ContractViolation")
    }
  })

  it("fails with a TypeError if an option is missing or wrong", async () => {
    const wrongs: ReadonlyArray<[object, string]> = [
      [{ schema: z.number() }, "ask(): prompt must be a non-empty string, got undefined"],
      [{ prompt: "?" }, "ask(): schema is required: it says what a valid answer is"],
      [
        { ...room, expires: "soon" },
        'ask(): expires must be a duration in milliseconds, or text such as "2 hours", got "soon"'
      ],
      [{ ...room, timeout: 1 }, 'ask(): unknown option "timeout"; the options are prompt, schema, expires, mayRestart']
    ]
    for (const [options, message] of wrongs) {
      const its = agent(({ ask }) => ask(options as never))
      const { calls } = await run(call(its), { tools: [its] })
      const cause = calls[0]?.error?.cause
      assert(cause instanceof TypeError)
      assert.strictEqual(cause.message, message)
    }
  })
})

describe("onQuestion", () => {
  it("denies the question if it throws, with the error as the reason", async () => {
    for (const onQuestion of [
      () => {
        throw new Error("the line is dead")
      },
      async () => {
        await sleep(1)
        throw new Error("the line is dead")
      }
    ]) {
      const its = agent(async ({ ask }) => ask(room))
      const report = await run(call(its), { tools: [its], onQuestion })
      assert.deepStrictEqual(outcomes(report), ["/ Denied"])
      assert.strictEqual(report.questions[0]?.reason, "the line is dead")
    }
  })

  it("sees every question, and can answer until only questions remain, if the run may be suspended", async () => {
    const its = agent(async ({ ask }) => ask(room))
    const slow = agent(() => sleep(30, 1), contract.readOnly, "slow")
    const options: QuestionOptions = {
      questions: "suspend",
      onQuestion: ({ call, id }, { answer }) => (call === "/a" ? answer(id, 1) : undefined)
    }
    const plan = all({ a: call(its), b: call(its), slow: call(slow) })
    const report = suspended(await run(plan, { tools: [its, slow], runId: "r", ...options }))
    assert.deepStrictEqual(states(report), [`${r}/a?0 answered`, `${r}/b?0 open`])
  })

  it("is told by a signal when a question is closed, and is awaited before the run is suspended", async () => {
    const log: Array<string> = []
    const its = agent(async ({ ask }) => ask(room))
    const options: QuestionOptions = {
      questions: "suspend",
      onQuestion: async ({ call, id }, { answer, signal }) => {
        signal.addEventListener("abort", () => log.push(`${id} is over`))
        if (call === "/a") await sleep(1)
        else {
          await sleep(20)
          log.push("answers both")
          await answer(`${r}/a?0`, 1)
          await answer(id, 2)
          log.push("goes on")
        }
        if (call === "/a") await sleep(60_000, undefined, { signal })
      }
    }
    const report = await run(all({ a: call(its), b: call(its) }), { tools: [its], runId: "r", ...options })
    assert.deepStrictEqual(report.value, { a: 1, b: 2 })
    assert.deepStrictEqual(log, ["answers both", `${r}/a?0 is over`, "goes on"])
  })

  it("is required if the run waits for answers", async () => {
    const its = agent(async ({ ask }) => ask(room))
    const rejection = (options: object) =>
      run(call(its), { tools: [its], ...options }).then(
        () => "ran",
        (error: unknown) => (error instanceof TypeError ? error.message : String(error))
      )
    assert.strictEqual(
      await rejection({ questions: "wait" }),
      'run(): questions: "wait" needs somebody who answers: pass onQuestion'
    )
    assert.strictEqual(
      await rejection({ questions: "never" }),
      'run(): questions must be "suspend" or "wait", got "never"'
    )
    assert.strictEqual(await rejection({ onQuestion: 1 }), "run(): onQuestion must be a function, got 1")
    assert.match(await rejection({ approval: "sometimes" }), /^run\(\): approval must be "always"/)
  })
})

describe("an approval", () => {
  const sent: Array<string> = []
  const send = tool({
    name: "send",
    parameters: z.object({ to: z.string() }),
    contract: contract.irreversible,
    approval: ({ to }, { effect }) => effect === "destructive" && !to.endsWith("@example.org"),
    execute: ({ to }) => sent.push(to)
  })
  const read = tool({ name: "read", contract: contract.readOnly, execute: () => "read" })
  const plan = all({
    ours: settled(call(send, { to: "ada@example.org" })),
    theirs: settled(call(send, { to: "bob@example.com" })),
    others: settled(call(send, { to: "eve@example.com" })),
    read: call(read)
  })
  const tools = [send, read]

  it("is requested before a call starts if the rule of its tool says so, and shows the parameters", async () => {
    sent.length = 0
    const report = await run(plan, {
      tools,
      onQuestion: ({ id, kind, params, prompt }, { answer }) => {
        assert.deepStrictEqual(
          [kind, prompt],
          ["approval", "Allow send to run? It may make a change that cannot be undone."]
        )
        const approved = (params as { to: string }).to === "eve@example.com"
        return answer(id, approved ? true : { approved, reason: "a stranger" }, { by: "Ada" })
      }
    })
    assert.deepStrictEqual(outcomes(report), [
      "/ours Succeeded",
      "/theirs Denied",
      "/others Succeeded",
      "/read Succeeded"
    ])
    assert.deepStrictEqual(sent, ["ada@example.org", "eve@example.com"])
    assert.deepStrictEqual([report.questions[0]?.by, report.questions[0]?.reason], ["Ada", "a stranger"])
  })

  it("is required if the rule throws or returns nothing", async () => {
    for (const rule of [() => undefined, async () => false, () => assert.fail("no rule")]) {
      const { questions } = await run(call(read), { tools, approval: rule as never })
      assert.strictEqual(questions.length, 1)
    }
  })
})

describe("the questions of a session", () => {
  const its = agent(async ({ ask }) => ask(room))
  const plan = all({ a: call(its), b: call(its) })

  it("are listed, streamed as they are asked, and answered by id", async () => {
    await using session = await openSession({ tools: [its], id: "s", questions: "wait" })
    const fanout = session.fanout(plan)
    const seen: Array<string> = []
    for await (const { id } of session.questionStream) if (seen.push(id) === 2) break
    assert.deepStrictEqual(seen, [`${s}.1/a?0`, `${s}.1/b?0`])
    assert.strictEqual((await reasonOf(session.answer(`${s}.1/c?0`, 1)))._tag, "UnknownQuestion")
    await session.answer(`${s}.1/a?0`, 1, { by: "Ada" })
    assert.strictEqual((await reasonOf(session.answer(`${s}.1/a?0`, 1)))._tag, "AlreadyAnswered")
    await session.deny(`${s}.1/b?0`)
    assert.deepStrictEqual(outcomes(await fanout), ["/a Succeeded", "/b Denied"])
    assert.deepStrictEqual(states({ questions: session.questions() }), [`${s}.1/a?0 answered`, `${s}.1/b?0 denied`])
    void session.answer(`${s}.1/a?0`, 1)
    const wrong = await session.answer(1 as never, 1).catch((error: unknown) => error)
    assert.instanceOf(wrong, TypeError)
  })

  it("are withdrawn when another plan replaces theirs", async () => {
    await using session = await openSession({
      tools: [its],
      id: "s",
      onQuestion: ({ id }, { answer }) => (id.startsWith(`${s}.2`) ? answer(id, 2) : undefined)
    })
    const first = session.fanout(call(its))
    for await (const _ of session.questionStream) break
    assert.strictEqual((await session.replan(call(its))).value, 2)
    assert.deepStrictEqual(states(await first), [`${s}.1/?0 withdrawn`])
    assert.strictEqual((await reasonOf(session.answer(`${s}.1/?0`, 1)))._tag, "Withdrawn")
  })
})

describe("a secret answer", () => {
  const password = { type: "string", writeOnly: true }
  const schemas = {
    zod: z.string().meta({ writeOnly: true }),
    "zod, nullable": z.string().meta({ writeOnly: true }).nullable(),
    "zod, after a pipe": z.string().pipe(z.string().meta({ writeOnly: true })),
    "zod, without a JSON Schema": z.custom().meta({ writeOnly: true }),
    "JSON Schema": password,
    "JSON Schema, with a name": { $ref: "#/$defs/Password", $defs: { Password: password } },
    "JSON Schema of draft 7, with a name": {
      $schema: "http://json-schema.org/draft-07/schema#",
      $ref: "#/definitions/Password",
      definitions: { Password: password }
    },
    "JSON Schema, with an escaped name": { $ref: "#/$defs/auth~1My%20Key", $defs: { "auth/My Key": password } },
    "JSON Schema, nullable and with a name": {
      $ref: "#/$defs/Password",
      $defs: { Password: { oneOf: [password, { type: "null" }] } }
    }
  }
  for (const [name, schema] of Object.entries(schemas))
    it(`reaches its handler, but not the report (${name})`, async () => {
      const login = agent(async ({ ask }) => (await ask({ prompt: "Password?", schema })) === "hunter2")
      const report = await run(call(login), {
        tools: [login],
        onQuestion: ({ id }, { answer }) => answer(id, "hunter2")
      })
      assert.strictEqual(report.value, true)
      assert.strictEqual(report.questions[0]!.answer, "<redacted>")
      assert.notInclude(JSON.stringify(report), "hunter2")
    })

  const forms = {
    zod: z.object({ password: schemas.zod }),
    "zod, after a pipe": z.object({ password: schemas["zod, after a pipe"] }),
    "JSON Schema": { type: "object", additionalProperties: password }
  }
  for (const [name, schema] of Object.entries(forms))
    it(`may be one field of a form (${name})`, async () => {
      const login = agent(async ({ ask }) => JSON.stringify(await ask({ prompt: "Login?", schema })).length)
      const report = await run(call(login), {
        tools: [login],
        onQuestion: ({ id }, { answer }) => answer(id, { password: "hunter2" })
      })
      assert.strictEqual(report.value, '{"password":"hunter2"}'.length)
      assert.notInclude(JSON.stringify(report), "hunter2")
    })
})
