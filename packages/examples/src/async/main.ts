/**
 * `npm run demo:async`: a model replans while its calls run. It reads the fast results, stops a hung search and a booking
 * that they have made outdated, books the other train, and answers.
 *
 * The model is scripted, so the demo runs anywhere. Exits with 1 unless exactly the right train was booked.
 */
import { Agent } from "@toolscope/agent"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import process from "node:process"
import { Screen } from "./screen.ts"
import { Tree } from "./tree.ts"
import { booked, model, prompt, tools } from "./trip.ts"

const tree = new Tree()
const screen = new Screen(process.stdout)
const redraw = Effect.sync(() => screen.draw(tree.render(performance.now())))

const Planner = Agent.make("planner", { tools, asyncAfter: "1 second" })

console.log(`you: ${prompt}\n`)
await Planner.stream(prompt).pipe(
  Stream.runForEach((event) => Effect.sync(() => tree.add(event, performance.now()))),
  Effect.raceFirst(screen.isLive ? Effect.forever(Effect.delay(redraw, 100)) : Effect.never),
  Effect.ensuring(redraw),
  Effect.provide(model),
  Effect.runPromise
)
console.log(`\nThe railway's ledger: ${booked.join(", ") || "empty"}`)
process.exitCode = booked.join() === "14:10" ? 0 : 1
