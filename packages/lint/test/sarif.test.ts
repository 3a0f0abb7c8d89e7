import { assert, it } from "@effect/vitest"
import { Audit } from "../src/index.ts"

const race = "export const first = (a) => Promise.race([a.search(), sleep(1000)])\n"
const sarifOf = (code: string, file: string) => JSON.stringify(Audit.sarif(Audit.text(code, file)))

it.each([
  ["c#/a.ts", "c%23/a.ts"],
  ["what?/50% [id].ts", "what%3F/50%25%20%5Bid%5D.ts"],
  ["a:b/é\\.ts", "a%3Ab/%C3%A9%5C.ts"],
  ["\ud800.ts", "%EF%BF%BD.ts"],
  ["/srv/c#/a.ts", "file:///srv/c%23/a.ts"]
])("SARIF names the file %j by a valid URI, with a finding or unread", (file, uri) => {
  assert.include(sarifOf(race, file), `"uri":"${uri}"`)
  assert.include(sarifOf("const = Promise.all", file), `"uri":"${uri}"`)
})

it("SARIF says how it counts columns", () => {
  assert.include(sarifOf(race, "a.ts"), '"columnKind":"utf16CodeUnits"')
})
