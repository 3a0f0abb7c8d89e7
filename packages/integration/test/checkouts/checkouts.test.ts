/**
 * A checkout ends with one room and one charge, whatever single event meets it. `../proof/checkouts.test.ts` plays the pairs.
 */
import { assert, describe, it } from "vitest"
import { assertWhole, playOnSqlite } from "./onSqlite.ts"
import { points, programs, races, singles } from "./stories.ts"

describe("an operator obeys the inbox", () => {
  it.each([
    ["a room that was removed is booked again", "checkout pay:503"],
    ["a room stays if a later request has paid for it", "checkout pay:503 operator try"],
    ["also if the payment lacks once", "withoutOnce pay:503 operator try"],
    ["nobody removes a room while that payment is in doubt", "checkout pay:503 operator pay:lost"],
    ["the room goes if that payment is declined", "checkout,worker pay:503 operator pay:decline"],
    ["a request between the closing and the removal books again", "checkout pay:503 operator window"],
    ["a paid order says so after a probe and a person have each found a try", "checkout,key,probe pay:503 pay:lost"],
    ["a room with once is never listed as doubled", "checkout,key,probe,hasty,instant pay:503 try"],
    ["a second probe finds a charge that was in flight", "checkout,probe,hasty,worker pay:late"],
    ["also if the payment lacks once", "withoutOnce,probe,hasty,worker pay:late"],
    ["the next request hands a late charge to a person", "checkout,probe,hasty,instant pay:late pause try"],
    ["a room whose undo has failed stays for a late charge", "checkout,probe,hasty,instant pay:late+undo:403"],
    ["so does the room of the next request", "checkout,probe,hasty,instant,newestFirst pay:late pause undo:403"]
  ])("%s", (_, story) => assertWhole([story]))

  it("a closing and a payment that race never both succeed", () => assertWhole(races("checkout")))
})

it.each([
  "checkout",
  "checkout,probe,lastCard",
  "checkout,key,probe,worker",
  "withoutOnce",
  "turn,key",
  "payment,key,probe,lastCard"
])("every single event leaves the order whole: %s", (shop) => assertWhole(singles(shop)))

it("a request gets a paid order, although the process that paid has died before its scope ended", async () => {
  const { faults, told } = await playOnSqlite(`checkout kill:${points.checkout - 1} try`)
  assert.deepStrictEqual([told, faults], ["ok", []])
})

it.each(programs)("the stories kill %s at each of its points", async (program) => {
  assert.strictEqual((await playOnSqlite(`${program} try`)).points, points[program])
})
