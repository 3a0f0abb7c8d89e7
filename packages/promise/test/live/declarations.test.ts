/**
 * Programs without Effect can use the types of this package.
 */
import { assert, describe, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join, relative, resolve } from "node:path"
import { fileURLToPath } from "node:url"

const root = fileURLToPath(new URL("../../../..", import.meta.url))
/** Compiles files, and returns the errors. */
const tsc = (...args: ReadonlyArray<string>): string =>
  spawnSync(process.execPath, [join(root, "node_modules/ts7/bin/tsc"), ...args], { encoding: "utf8" }).stdout

/** A file without its comments, whose examples may import anything. */
const code = (file: string): string => readFileSync(file, "utf8").replace(/\/\*[^]*?\*\//g, "")

/** The declaration file and all that it imports from this workspace, and the other packages that these files need. */
const closure = (
  entry: string,
  core: string
): { readonly files: ReadonlyArray<string>; readonly packages: ReadonlyArray<string> } => {
  const files = new Set([entry])
  const packages = new Set<string>()
  for (const file of files) {
    for (const [, double, single] of code(file).matchAll(
      /(?:from|import|import\(|require\()\s*(?:"([^"]+)"|'([^']+)')/g
    )) {
      const specifier = double ?? single!
      if (specifier.startsWith(".")) files.add(resolve(dirname(file), specifier.replace(/\.[jt]s$/, ".d.ts")))
      else if (specifier.startsWith("@toolscope/core/")) files.add(join(core, `${specifier.slice(16)}.d.ts`))
      else packages.add(specifier)
    }
  }
  return { files: [...files], packages: [...packages] }
}

const consumer = `
import { all, advisory, answer, call, contract, openLog, openSession, quorum, run, runSession, SessionError, settled, tool } from "@toolscope/promise"
import { codeTool, type CodeResult } from "@toolscope/code/promise"
import type { LeftBehind, Report, Session, StandardSchema } from "@toolscope/promise"

declare const text: StandardSchema<{ readonly q: string }, { readonly q: string; readonly limit: number }>
declare const list: StandardSchema<unknown, ReadonlyArray<string>>
export const search = tool({
  name: "search",
  parameters: text,
  result: list,
  contract: contract.readOnly,
  execute: async ({ limit, q }, { signal }) => [q.repeat(limit), String(signal.aborted)]
})
export const plan = all({ a: call(search, { q: "x" }), b: advisory(settled(quorum(1, [call(search, { q: "y" })]))) })
export const report: Report<{
  readonly a: ReadonlyArray<string>
  readonly b: ReadonlyArray<{ readonly _tag: string }> | null
}> = await run(plan, { tools: [search], timeout: "1 second", budget: { costs: { usd: 1 } } })

export const programmed: Report<CodeResult> = await run(call(codeTool([search], { sandbox: { time: "1 second" } }), { code: "" }))

export const agent = tool({
  name: "agent",
  parameters: text,
  contract: contract.readOnly,
  cost: ({ limit, q }) => ({ usd: limit * q.length }),
  execute: async ({ q }, { fanout, spend }) => {
    spend({ usd: 0.5 })
    const report = await fanout(all([call(search, { q })]), { tools: [search], budget: { calls: 1 } })
    return report.status === "succeeded" ? report.value[0].length : report.status
  }
})
export const session: Session = await openSession({ tools: [agent], limits: { tools: { agent: 1 } }, loop: 2 })
export const first = await session.fanout(call(agent, { q: "x" }), { despite: [] })
export const length: string | number | undefined = first.value
export const again: Report<ReadonlyArray<string | number>> = await session.replan(all([call(agent, { q: "y" })]), { reason: "z" })
export const untyped: Report<unknown> = await session.fanout({ call: "agent" })
for await (const { call, epoch } of session.outcomes) console.log(call.outcome, epoch.toFixed())
export const stored = async () => {
  await using log = await openLog("trips.db")
  await answer(log, "trip-7", "trip-7.1/?0", 1, { by: "Ada" })
  return runSession(async ({ run, step }) => (await run(plan)).status + (await step("now", () => "n")), { id: "trip-7", log, tools: [search] })
}
export const ids = (error: unknown): ReadonlyArray<LeftBehind> =>
  error instanceof SessionError && error.reason._tag === "NotDrained" ? error.reason.leftBehind : []
export const block = async () => {
  await using session = await openSession({ tools: [agent] })
  // @ts-expect-error a reason is of a replan
  await session.fanout(call(agent, { q: "x" }), { reason: "z" })
  // @ts-expect-error a signal is an option, not the options
  await session.drained(new AbortController().signal)
}
`

describe("the declarations of @toolscope/promise", () => {
  it("use no Effect type, and compile in a program without Effect", () => {
    const temporary = mkdtempSync(join(tmpdir(), "toolscope-declarations-"))
    try {
      const built = (name: string) => join(temporary, "node_modules/@toolscope", name)
      for (const name of ["core", "promise", "code"]) {
        tsc(
          ...["-p", join(root, "packages", name), "--outDir", built(name), "--declaration", "--emitDeclarationOnly"],
          ...[
            "--composite",
            "false",
            "--incremental",
            "false",
            "--declarationMap",
            "false",
            "--tsBuildInfoFile",
            "null"
          ]
        )
      }
      const closureOf = (file: string) => closure(join(built("promise"), file), built("core"))
      // The check can fail: the module that runs plans is written with Effect.
      assert.include(closureOf("internal/run/fanout.d.ts").packages, "effect/Effect")

      const ofCode = closure(join(built("code"), "promise.d.ts"), built("core"))
      const own = closureOf("index.d.ts")
      const files = [...own.files, ...ofCode.files]
      assert.deepStrictEqual([...own.packages, ...ofCode.packages], [])
      assert.isAbove(files.length, 3)
      for (const file of files) {
        assert.isTrue(existsSync(file), file)
        // a key such as "~effect/Layer" is only text
        assert.notMatch(code(file), /\bEffect\b|(?<!"~)effect\//, file)
        cpSync(file, join(temporary, "alone", relative(temporary, file)))
      }
      for (const name of ["core", "promise", "code"]) {
        writeFileSync(
          join(temporary, "alone/node_modules/@toolscope", name, "package.json"),
          JSON.stringify({ type: "module", exports: { ".": { types: "./index.d.ts" }, "./*": { types: "./*.d.ts" } } })
        )
      }

      writeFileSync(join(temporary, "alone/consumer.ts"), consumer)
      writeFileSync(
        join(temporary, "alone/tsconfig.json"),
        JSON.stringify({
          compilerOptions: {
            strict: true,
            exactOptionalPropertyTypes: true,
            skipLibCheck: false,
            noEmit: true,
            target: "ES2022",
            lib: ["ES2022", "DOM"],
            module: "NodeNext",
            moduleDetection: "force",
            allowImportingTsExtensions: true,
            types: []
          },
          files: ["consumer.ts"]
        })
      )
      writeFileSync(join(temporary, "alone/package.json"), JSON.stringify({ type: "module" }))
      assert.strictEqual(tsc("-p", join(temporary, "alone")), "")
    } finally {
      rmSync(temporary, { recursive: true })
    }
  })
})
