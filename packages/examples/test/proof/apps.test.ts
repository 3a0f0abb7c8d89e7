/**
 * The two apps, copied out of the clone and started as their READMEs say.
 */
import { assert, expect, it, onTestFinished } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { launch } from "../../../trace/test/live/chromium.ts"
import { journey, serve, type Server } from "../live/chatJourney.ts"
import { root } from "../../../integration/test/install/packages.ts"
import { succeed } from "../../../integration/test/install/project.ts"
import { newFolder, shell } from "../../../integration/test/install/ways.ts"

const timeout = 1_200_000

/** `start` runs the script of `npm start` without npm, so that a kill reaches the server. */
const copyOut = async (app: string) => {
  const readme = readFileSync(join(root, "packages/examples/src", app, "README.md"), "utf8")
  const commands = /^```sh\n([^]*?)^npm start\n```/m.exec(readme)![1]!
  const folder = newFolder()
  await shell(commands.replaceAll("/PATH/TO/CLONE", `'${root}'`), folder)
  const cwd = join(folder, /cd (\S+)/.exec(commands)![1]!)
  const { scripts } = JSON.parse(readFileSync(join(cwd, "package.json"), "utf8")) as { scripts: { start: string } }
  const kills: Array<Server["kill"]> = []
  onTestFinished(async () => {
    await Promise.all(kills.map((kill) => kill()))
  })
  const env = { ...process.env, PORT: "0", OPENAI_BASE_URL: undefined }
  const start = (...args: Array<string>) => serve([...scripts.start.split(" ").slice(1), ...args], kills, { cwd, env })
  return { cwd, readme, start }
}

it("the chat survives two kills, and pays once", { timeout }, async () => {
  const { cwd, start } = await copyOut("chat")
  await using browser = await launch()
  await journey(await browser.newPage(), start, join(cwd, "data/ledger.txt"))
})

it("the help desk refunds a small order at once, and a large one after a review", { timeout }, async () => {
  const { cwd, readme, start } = await copyOut("service")
  const { host } = (await start()).url
  const [, put, follow, printed] = /^\$ (curl .*)\n\$ (curl .*)\n…\n(.*)/m.exec(readme)!
  const send = (command: string) => succeed("sh", ["-c", command.replace("localhost:3000", host)], cwd)
  await send(put!)
  assert.include(await send(follow!), printed!)
  await send(put!.replace("tickets/1", "tickets/2").replace("17", "18"))
  const read = () => send("curl localhost:3000/tickets -H 'authorization: Bearer customer-token'")
  await expect.poll(read, { timeout: 30_000 }).toContain("inReview")
  const { items } = JSON.parse(await send(/`(npx .*?)`/.exec(readme)![1]!))
  const decision = JSON.stringify({ question: items[0].question.id, approved: true })
  const review = `curl localhost:3000/reviews/customer/2 -H 'authorization: Bearer reviewer-token' --json '${decision}'`
  await send(review)
  await expect.poll(read, { timeout: 30_000 }).toContain("refunded 400 euros")
})
