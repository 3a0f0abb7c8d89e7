import { expect, it } from "vitest"
import { describeCallError, inOperatorWords } from "../src/internal/story/errors.ts"

it.each([
  ["EssentialFailed (/)", "a call has failed"],
  ["EssentialFailed (/seat: sold out)", "a call has failed (/seat: sold out)"],
  ["the handler died: FanoutError: EssentialFailed (/: sold out)", "the handler died: a call has failed (sold out)"],
  [
    "EssentialFailed (/: the same write has already happened: tell the person, and do not try it in another way)",
    "a call has failed (the same write has already happened)"
  ],
  ["no address: tell the person at the desk", "no address: tell the person at the desk"]
])("an operator reads the stored text %s in plain words", (stored, shown) => {
  expect(inOperatorWords(stored)).toBe(shown)
})

it("an error without a message shows its tag, and its fields if it has any", () => {
  expect(describeCallError({ _tag: "SoldOut", message: "", details: { _tag: "SoldOut" } })).toBe("SoldOut")
  expect(describeCallError({ _tag: "SoldOut", message: "", details: { _tag: "SoldOut", seat: 7 } })).toBe(
    "SoldOut (seat: 7)"
  )
  expect(describeCallError({ _tag: "SoldOut", message: "none left", details: { seat: 7 } })).toBe("none left")
})
