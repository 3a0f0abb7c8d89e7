#!/usr/bin/env node
// Plain JavaScript for any Node: it says in one line what is wrong, before newer syntax fails obscurely.
const { bun, deno, node } = process.versions
// Bun and Deno report the version of Node that they imitate
if (bun === undefined && deno === undefined && Number.parseInt(node, 10) < 26) {
  console.error(`toolscope needs Node >= 26, this is ${node}: install a newer Node.`)
  process.exit(70)
}
const { existsSync } = await import("node:fs")
const bin = new URL("../dist/bin.js", import.meta.url)
if (!existsSync(bin)) {
  console.error("toolscope is not built: run `npm run build`.")
  process.exit(70)
}
// compiled code is kept for the next time: most of the start is compiling
;(await import("node:module")).enableCompileCache?.()
await import(bin.href)
