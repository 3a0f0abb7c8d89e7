/**
 * `toolscope sessions import` on the files of earlier releases, and the programs that continue them.
 */
import { describe, expect, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Plan, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Promised from "@toolscope/promise"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { randomBytes } from "node:crypto"
import { copyFileSync, existsSync, readdirSync, readFileSync, rmSync } from "node:fs"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { folder, inProcess, toolscope } from "../command.ts"
import { pathOf, readJson, readLines } from "../import/files.ts"

const oldCases = readJson("../../../core/test/legacy/golden/7669f81.json")
const caseOf = (name: string) => readLines("golden/0.12.0/cases.ndjson").find((one) => one.name === name).snapshot
const signingKey = "the key of this kit is no secret"

/** A folder with this snapshot, and a log beside it. */
const place = (snapshot: unknown) => {
  const dir = folder()
  const file = dir.write("snapshot.json", snapshot)
  const log = dir.path("log.db")
  const command = (...args: ReadonlyArray<string>) => inProcess([...args, "--log", log])
  const importAndApprove = async (key?: string) => {
    const args = ["sessions", "import", file, "--json", "--log", log]
    const done = await (key === undefined ? inProcess(args) : toolscope(args, { env: { TOOLSCOPE_SNAPSHOT_KEY: key } }))
    expect(done.code, done.stdout).toBe(0)
    const { prompt, questions, session: id } = JSON.parse(done.stdout)
    expect((await command("sessions", "answer", id, `${questions[0].id}=y`)).code).toBe(0)
    return { id, prompt }
  }
  const runJob = <A, E>(job: Effect.Effect<A, E>, id: string) =>
    Effect.runPromise(Effect.scoped(Effect.flatMap(SqliteLog.make(log), (log) => Session.run(job, { log, id }))))
  return { ...dir, command, file, importAndApprove, log, runJob }
}

const toolsFor = (ledger: Array<string>) => {
  const common = { success: Schema.String, contract: Contract.irreversible }
  const did = (line: string, value: string) => Effect.sync(() => (ledger.push(line), value))
  const Pay = Tool.make("pay", {
    ...common,
    parameters: Schema.Struct({ for: Schema.String, cents: Schema.Number }),
    handler: ({ cents }) => did(`pay ${cents}`, `paid ${cents}`)
  })
  const Mail = Tool.make("mail", {
    ...common,
    approval: "always",
    parameters: Schema.Struct({ to: Schema.String }),
    handler: ({ to }) => did(`mail ${to}`, `sent to ${to}`)
  })
  return { Mail, Pay }
}

describe("an imported file continues", () => {
  it.each([
    ["snapshot.json", undefined],
    ["snapshot-signed.json", signingKey]
  ])("under Session.run: %s", async (name, key) => {
    using it = place(readJson(`golden/0.12.0/${name}`))
    const ledger: Array<string> = []
    const { Mail, Pay } = toolsFor(ledger)
    const plan = Plan.all({ pay: Plan.call(Pay, { for: "hall", cents: 5 }), mail: Plan.call(Mail, { to: "ada" }) })
    const { id } = await it.importAndApprove(key)
    expect([await it.runJob(Fanout.run(plan), id), ledger]).toEqual([
      { pay: "paid 5", mail: "sent to ada" },
      ["mail ada"]
    ])
  })

  it("under Agent.run, with the printed prompt", async () => {
    using it = place(readJson("golden/0.12.0/agent-state.json"))
    const ledger: Array<string> = []
    const model = ScriptedModel.byPlace((prompt, turn) => {
      ledger.push(`turn ${turn}`)
      return JSON.stringify(prompt)
        .match(/paid \d|sent to \w+/g)!
        .join(", ")
    })
    const { id, prompt } = await it.importAndApprove()
    const { stdout: story } = await it.command("sessions", "show", id)
    expect([story.includes("Book the hall"), story.includes("isMeasured")], story).toEqual([true, false])
    const end = await it.runJob(
      Effect.provide(Agent.run({ prompt, tools: Object.values(toolsFor(ledger)) }), model),
      id
    )
    expect([end, ledger]).toMatchObject([{ text: "paid 1, paid 5, sent to ada" }, ["mail ada", "turn 3"]])
  })

  it("under runSession", async () => {
    using it = place(oldCases.trip)
    const ledger: Array<string> = []
    const tool = (name: string, approval: "always" | "never") =>
      Promised.tool({
        name,
        approval,
        contract: { effect: "destructive" },
        execute: () => (ledger.push(name), `${name} done`)
      })
    const [book, pay] = [tool("book", "never"), tool("pay", "always")]
    const plan = Promised.all({ book: Promised.call(book), pay: Promised.call(pay) })
    const { id } = await it.importAndApprove()
    const log = await Promised.openLog(it.log)
    const runJob = (options: object) =>
      Promised.runSession(({ run }) => run(plan, options), { log, id, tools: [book, pay] })
    try {
      await expect(runJob({ runId: "r" })).rejects.toThrow("runId")
      expect(ledger).toEqual([])
      expect([(await runJob({})).value, ledger]).toEqual([{ book: "book done", pay: "pay done" }, ["pay"]])
    } finally {
      await log.close()
    }
  })

  const continueByCommand = async (fixture: string, logEnv: (path: string) => Record<string, string>) => {
    const snapshot = readJson(`golden/${fixture}`)
    using it = place(snapshot)
    const env = { ...logEnv(it.log), LEDGER: it.write("ledger", "") }
    const imported = await toolscope(["sessions", "import", it.file], { env })
    expect(imported.stdout, imported.stderr).toContain(`toolscope run PLAN --session ${snapshot.snapshot}`)
    const run = [
      "run",
      pathOf("golden/7669f81/plan.json"),
      "--tools",
      pathOf("tools.mjs"),
      "--session",
      snapshot.snapshot
    ]
    const done = await toolscope([...run, "--answer", `${snapshot.questions[0].id}=y`], { env })
    expect([done.code, readFileSync(env.LEDGER, "utf8")], done.stderr).toEqual([0, "pay\n"])
  }
  const newKey = () => randomBytes(32).toString("base64")

  it("under toolscope run", () => continueByCommand("7669f81/snapshot.json", (log) => ({ TOOLSCOPE_LOG: log })))

  it("from an encrypted file", () =>
    continueByCommand("0.12.0/command.json", (log) => ({ TOOLSCOPE_LOG: log, TOOLSCOPE_LOG_KEY: newKey() })))

  it("from an encrypted log in PostgreSQL", async () => {
    await using server = await startPostgres()
    await continueByCommand("0.12.0/command.json", () => ({
      TOOLSCOPE_LOG: server.newDatabase(),
      TOOLSCOPE_LOG_KEY: newKey()
    }))
  })
})

describe("an imported session", () => {
  it.each(["unknownWrite", "leftBehind"])(
    "is suspended, and has its question and its %s in the inbox",
    async (name) => {
      using it = place(caseOf(name))
      await it.command("sessions", "import", it.file)
      const { sessions } = JSON.parse((await it.command("sessions", "list", "--json")).stdout)
      expect(sessions).toMatchObject([
        { state: "suspended", calls: [{ outcome: "Unknown" }, { outcome: "Suspended" }] }
      ])
      const { items } = JSON.parse((await it.command("inbox", "list", "--json")).stdout)
      expect(items.map(({ tool }: any) => tool).sort()).toEqual(["pay", "send"])
    }
  )

  it("shows no secret parameter", async () => {
    const snapshot = caseOf("secret")
    using it = place(snapshot)
    const printed = [
      await it.command("sessions", "import", it.file, "--json"),
      await it.command("sessions", "show", snapshot.snapshot, "--json"),
      await it.command("inbox", "list", "--json")
    ]
    for (const { stdout } of printed)
      expect([stdout.includes('"ada"'), stdout.includes("password-secret")]).toEqual([true, false])
  })
})

describe("the import refuses", () => {
  it("a file twice, into any log, and its copy into the same log", async () => {
    using it = place(oldCases.trip)
    await it.importAndApprove()
    const again = await inProcess(["sessions", "import", it.file, "--log", it.path("other.db")])
    expect([again.code, again.stderr]).toEqual([2, expect.stringContaining(`it was imported into ${it.log}`)])
    const copy = await it.command("sessions", "import", it.write("copy.json", oldCases.trip))
    expect([copy.code, copy.stderr]).toEqual([2, expect.stringContaining("has it already, as session snapshot_")])
    expect(readdirSync(it.path(".")).filter((name) => name.endsWith(".claimed"))).toHaveLength(1)
  })

  it("a file that 0.12 has resumed, and one whose claim was cut off", async () => {
    const snapshot = readJson("golden/0.12.0/command.json")
    using it = place(snapshot)
    const claim = `snapshot.json.${snapshot.snapshot}.claimed`
    copyFileSync(pathOf(`golden/0.12.0/command.json.${snapshot.snapshot}.claimed`), it.path(claim))
    expect((await it.command("sessions", "import", it.file)).stderr).toContain("that run ended as succeeded")
    it.write(claim, "{")
    expect((await it.command("sessions", "import", it.file)).stderr).toContain("has not said how that ended")
    rmSync(it.path(claim))
    expect((await it.command("sessions", "import", it.file)).code).toBe(0)
  })

  it("a signature that is wrong or missing, and accepts the right one", async () => {
    const signed = caseOf("signature")
    const stderrOf = async (snapshot: unknown, key: string) => {
      using it = place(snapshot)
      const env = { TOOLSCOPE_SNAPSHOT_KEY: key }
      return (await toolscope(["sessions", "import", it.file, "--log", it.log], { env })).stderr
    }
    expect(await stderrOf(signed, "other")).toContain("its signature is missing or wrong")
    expect(await stderrOf({ ...signed, runId: "other" }, "secret")).toContain("its signature is missing or wrong")
    expect(await stderrOf({ ...signed, signature: undefined }, "secret")).toContain("its signature is missing or wrong")
    expect([await stderrOf(signed, "secret"), await stderrOf(oldCases.signed, "secret")]).toEqual(["", ""])
  })

  const { trip } = oldCases
  const changed = (fields: object, snapshot = trip) => ({ ...snapshot, fanout: { ...snapshot.fanout, ...fields } })
  const bothAsk = [1, 2].map((node) => ({ type: "asks", node }))

  it.each([
    ["it is not JSON", JSON.stringify(trip).slice(0, 200)],
    ["it is not a snapshot", { ...trip, fanout: undefined }],
    ["it is not the state of an agent", { ...readJson("golden/0.12.0/agent-state.json"), turns: "two" }],
    ["it is signed: set TOOLSCOPE_SNAPSHOT_KEY", oldCases.signed],
    ["call /book is not settled by its steps", changed({ steps: [bothAsk] })],
    ["node 9 cannot have the step asks", changed({ steps: [[{ type: "asks", node: 9 }]] })],
    ["its plan has 2 calls, but it lists 1", changed({ calls: trip.fanout.calls.slice(1) })],
    ["how much is left of the deadline", changed({ deadlines: [] }, caseOf("deadline"))],
    ["call /outer is suspended inside a child run", oldCases.insideChild],
    ["call /outer would repeat the effects of its child runs (r/outer/book#0)", oldCases.afterChildWrite],
    ["call /map has a result that is not JSON", changed({ obstacles: ["call /map has a result that is not JSON"] })]
  ])("a file, and stores nothing: %s", async (why, snapshot) => {
    using it = place(snapshot)
    const { code, stderr } = await it.command("sessions", "import", it.file)
    expect([code, stderr]).toEqual([2, expect.stringContaining(why)])
    expect([existsSync(it.log), readdirSync(it.path("."))]).toEqual([false, ["snapshot.json"]])
  })
})
