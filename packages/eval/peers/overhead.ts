/**
 * `npm run bench adapters -- [NAME …]` measures one agent step in each framework, alone and with its adapter: a scripted model asks for some calls, they
 * run, and the model answers. The two take turns in one process, and we compare their CPU time, which other programs hardly disturb.
 */
import { cpuOf, frameworks } from "./frameworkSteps.ts"

const rounds = 40
const mean = (times: ReadonlyArray<number>): number => times.reduce((sum, time) => sum + time) / times.length

console.log("| framework | calls | alone | with the adapter | ratio |\n| --- | --- | --- | --- | --- |")
for (const name of process.argv.length > 2 ? process.argv.slice(2) : Object.keys(frameworks)) {
  if (!Object.hasOwn(frameworks, name))
    throw new Error(`unknown framework ${name}; known are ${Object.keys(frameworks).join(", ")}`)
  const steps = await frameworks[name]!()
  for (const calls of [5, 100]) {
    const times = steps.map((): Array<number> => [])
    for (let round = 0; round < rounds; round++)
      for (const [i, step] of steps.entries()) times[i]!.push(await cpuOf(step, calls))
    // the first half warms up
    const [alone, adapted] = times.map((all) => mean(all.slice(rounds / 2))) as [number, number]
    console.log(
      `| ${name} | ${calls} | ${alone.toFixed(2)} ms | ${adapted.toFixed(2)} ms | ${(adapted / alone).toFixed(1)} |`
    )
  }
}
