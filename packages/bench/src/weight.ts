/**
 * `npm run bench:weight`: what `@toolscope/promise` adds to the start of a process, and to a bundle.
 *
 * Import times are CPU times of new processes that take turns, so their ratio holds on a busy machine.
 */
import { execFileSync, execSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { gzipSync } from "node:zlib"

const cwd = join(import.meta.dirname, "../../..")
const rounds = 11

const importMillis = (module: string): number => {
  const script = `const before = process.cpuUsage(); await import("${module}")
    const { system, user } = process.cpuUsage(before); process.stdout.write(String((system + user) / 1000))`
  return Number(execFileSync(process.execPath, ["--input-type=module", "--eval", script], { cwd, encoding: "utf8" }))
}

const modules = ["ai", "effect/Schema", "@toolscope/promise"]
const samples = Array.from({ length: rounds }, () => modules.map(importMillis))
const medians = modules.map((_, i) => samples.map((round) => round[i]!).toSorted((a, b) => a - b)[rounds >> 1]!)
for (const [i, module] of modules.entries())
  console.log(`import ${module}: ${medians[i]!.toFixed(0)} ms, ${(medians[i]! / medians[0]!).toFixed(1)} times ai`)

const [, input] = /^```ts\n([\s\S]*?)^```/m.exec(readFileSync(join(cwd, "README.md"), "utf8"))!
const bundle = execSync("npx --yes esbuild@0.28.2 --bundle --minify --format=esm --platform=node", { cwd, input })
console.log(`the README's example, bundled: ${(gzipSync(bundle).length / 1000).toFixed(0)} kB gzipped`)
