/**
 * `golden/version-N.json` is the log of a program that version N of the sandbox began, and that waits for an approval. The file
 * never changes. If this test fails, the compile step or the guest runtime now orders calls differently: give that change a new
 * version, and keep the old one for stored programs. `GOLDEN=1` writes the file of a new version.
 */
import { Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import { readFileSync, writeFileSync } from "node:fs"
import { expect, it } from "vitest"
import { currentVersion as version } from "../src/internal/guest/rules.ts"
import { endOf, inThisThread, programOf, world } from "./world.ts"

/** Each call's id holds the order of everything before it, down to single jobs. */
const code = `
  let seen: string = ""
  const note = (what: string) => () => void (seen += what)
  const get = (ms: number) => tools.get({ id: seen, ms })
  Promise.resolve().then(note("a")).then(note("b")).then(note("c"))
  ;(async () => { await null; seen += "d"; return Promise.resolve() })().then(note("e"))
  await Promise.race([get(1).then(note("f")), get(9).finally(() => get(1).then(note("g")))])
  await quorum(2, [3, 1, 9].map((ms) => get(ms).then(note("q" + ms))))
  await Promise.all([get(1), advisory(get(99), 5), retry(2, (n) => timeout(5, get(n === 1 ? 9 : 1)))])
  await mapLimit([3, 1, 1], 2, (ms, i) => get(ms).then(note("m" + i)))
  await Promise.any([5, 1].map((ms) => atomic(async () => { await tools.hold({ id: seen + ms }); await sleep(ms) })))
  await tools.pay({ id: seen += Date.now() + ":" + Math.random() })
  return seen`

/** Version 2 ignored the option, so there this quorum fails. */
const codeWithAtLeast = `await quorum(2, [tools.get({ id: "a" })], { atLeast: 1 }).catch(() => {})\n${code}`

const codeOf = (version: number): string => (version < 3 ? code : codeWithAtLeast)

const fileOf = (version: number) => new URL(`golden/version-${version}.json`, import.meta.url)

const runOn = (log: Log.Log, lines: Array<string>, source = code) =>
  Session.run(programOf(source, world(lines).tools), { id: "s", log }).pipe(inThisThread())

const logOf = Effect.fnUntraced(function* (ticks: ReadonlyArray<never>) {
  const log = Log.memory()
  const opened = yield* log.open("s")
  for (const tick of ticks) opened.append(tick)
  yield* opened.flush
  return log
})

if (process.env["GOLDEN"] === "1") {
  it("writes the log of this version", async () => {
    const log = Log.memory()
    expect((await Effect.runPromise(Effect.flip(runOn(log, [], codeOf(version)))))._tag).toBe("Suspended")
    writeFileSync(fileOf(version), JSON.stringify(await Effect.runPromise(log.read("s"))), { flag: "wx" })
  })
}

it.each(Array.from({ length: version }, (_, i) => i + 1))("continues a program of version %i", async (stored) => {
  const log = await Effect.runPromise(logOf(JSON.parse(readFileSync(fileOf(stored), "utf8"))))
  const [question] = await Effect.runPromise(Session.questions(log, "s"))
  await Effect.runPromise(Session.answer(log, "s", question!.id, true))
  const lines: Array<string> = []
  const { value } = endOf(await Effect.runPromise(runOn(log, lines, codeOf(stored))))
  expect(question!.params).toEqual({ id: value })
  expect(lines).toEqual([`pay ${value}`])
})

it("stores a program without atLeast under version 2, which release 0.14 can continue", async () => {
  const log = Log.memory()
  await Effect.runPromise(Effect.flip(runOn(log, [])))
  expect(JSON.stringify(await Effect.runPromise(log.read("s")))).toContain('"version":2,"startedAt"')
})

it("ignores atLeast in a program that was stored under version 2", async () => {
  const source = `await tools.pay({ id: "p" }); return quorum(2, [1], { atLeast: 1 }).catch(() => "ignored")`
  const begun = Log.memory()
  await Effect.runPromise(Effect.flip(runOn(begun, [], source)))
  const text = JSON.stringify(await Effect.runPromise(begun.read("s"))).replaceAll('"version":3', '"version":2')
  const log = await Effect.runPromise(logOf(JSON.parse(text)))
  const [question] = await Effect.runPromise(Session.questions(log, "s"))
  await Effect.runPromise(Session.answer(log, "s", question!.id, true))
  expect(endOf(await Effect.runPromise(runOn(log, [], source))).value).toBe("ignored")
})

it("leaves a program of a later version as it is", async () => {
  const text = readFileSync(fileOf(1), "utf8").replaceAll(/("version": ?)1(,\s*"startedAt")/g, "$199$2")
  const log = await Effect.runPromise(logOf(JSON.parse(text)))
  const logged: Array<string> = []
  const logger = Logger.layer([Logger.make(({ message }) => logged.push(String(message)))])
  const error = await Effect.runPromise(Effect.flip(runOn(log, [])).pipe(Effect.provide(logger)))
  expect([error._tag, logged]).toEqual(["Diverged", [expect.stringContaining("upgrade @toolscope/code")]])
  expect(await Effect.runPromise(Session.questions(log, "s"))).toHaveLength(1)
})
