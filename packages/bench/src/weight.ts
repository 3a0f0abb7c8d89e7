/**
 * `npm run bench weight`: what `@toolscope/promise` adds to the start of a process, and to a bundle, and how long
 * the command takes to start.
 *
 * All times are CPU times of new processes that take turns, so their ratio holds on a busy machine.
 */
import { execFileSync, execSync, spawnSync } from "node:child_process"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { gzipSync } from "node:zlib"

const cwd = join(import.meta.dirname, "../../..")
const rounds = 11

const importMillis = (module: string): number => {
  const script = `const before = process.cpuUsage(); await import("${module}")
    const { system, user } = process.cpuUsage(before); process.stdout.write(String((system + user) / 1000))`
  return Number(execFileSync(process.execPath, ["--input-type=module", "--eval", script], { cwd, encoding: "utf8" }))
}

/** The whole process, from its start to its exit. */
const processMillis = (args: ReadonlyArray<string>): number => {
  const atExit = `process.on("exit", () => { const { system, user } = process.cpuUsage()
    process.getBuiltinModule("fs").writeSync(3, String((system + user) / 1000)) })`
  const hook = `--import=data:text/javascript,${encodeURIComponent(atExit)}`
  const { output, status } = spawnSync(process.execPath, [hook, ...args], {
    cwd,
    stdio: ["ignore", "ignore", "inherit", "pipe"]
  })
  if (status !== 0) throw new Error(`node ${args.join(" ")} failed`)
  return Number(output[3])
}

const median = (values: ReadonlyArray<number>): number => values.toSorted((a, b) => a - b)[values.length >> 1]!

/** Prints each time, and its ratio to the first time of the same round. One round before warms the caches. */
const compare = (unit: string, contenders: ReadonlyArray<readonly [name: string, measure: () => number]>): void => {
  const [, ...samples] = Array.from({ length: rounds + 1 }, () => contenders.map(([, measure]) => measure()))
  for (const [i, [name]] of contenders.entries()) {
    const millis = median(samples.map((round) => round[i]!))
    const ratio = median(samples.map((round) => round[i]! / round[0]!))
    console.log(`${name}: ${millis.toFixed(0)} ms, ${ratio.toFixed(1)} times ${unit}`)
  }
}

const esbuild = "npx --yes esbuild@0.28.2 --bundle --minify --format=esm --platform=node --loader=ts"
const bundle = (input: string): Buffer => execSync(esbuild, { cwd, input, maxBuffer: Infinity })

const bundled = pathToFileURL(join(cwd, ".cache/weight/promise.mjs"))
mkdirSync(new URL(".", bundled), { recursive: true })
writeFileSync(bundled, bundle(`export * from "@toolscope/promise"`))

compare("ai", [
  ...["ai", "effect/Schema", "@toolscope/promise"].map(
    (module) => [`import ${module}`, () => importMillis(module)] as const
  ),
  ["import @toolscope/promise, bundled with Effect", () => importMillis(bundled.href)]
])
compare("an empty Node", [
  ["an empty Node", () => processMillis(["--eval", ""])],
  ...["--help", "schema plan"].map(
    (line) =>
      [`toolscope ${line}`, () => processMillis(["packages/cli/bin/toolscope.mjs", ...line.split(" ")])] as const
  )
])

const pages = ["docs/promises.md", "docs/duplicates.md"]
const manual = pages.map((page) => readFileSync(join(cwd, page), "utf8")).join("")
const examples = [...manual.matchAll(/^```ts\n([\s\S]*?)^```/gm)]
for (const name of ["@toolscope/promise", "@toolscope/agent"]) {
  const input = examples.find(([, code]) => code!.includes(`from "${name}"`))?.[1]
  if (input === undefined) throw new Error(`${pages.join(" and ")} have no example that imports ${name}`)
  console.log(
    `the manual's example of ${name}, bundled: ${(gzipSync(bundle(input)).length / 1000).toFixed(0)} kB gzipped`
  )
}
