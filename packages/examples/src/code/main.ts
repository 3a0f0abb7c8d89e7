/**
 * `npm run demo:code` runs a program such as a model writes, with `toolscope run`. Two searches race, and then two bookings. Takes the flags of that
 * command, such as `--trace trip.html`. Exits with 1 unless the loser's room was released.
 */
import { readFileSync } from "node:fs"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { main } from "toolscope/main"
import { rooms } from "./tools.ts"

const [program, tools] = ["../../demo/trip.ts", "./tools.ts"].map((path) =>
  fileURLToPath(new URL(path, import.meta.url))
)
const lines = readFileSync(program!, "utf8").trimEnd().split("\n")
console.error(
  `The program:\n\n${lines.map((line, i) => `${String(i + 1).padStart(2)}  ${line}`).join("\n")}\n\nIts trace:\n`
)

const code = await main(["run", program!, "--tools", tools!, ...process.argv.slice(2)])
console.error(`\nThe losers were stopped, and their changes undone. Rooms still held: ${[...rooms].join(", ")}`)
process.exitCode = code === 0 && rooms.size !== 1 ? 1 : code
