/**
 * The two scripted tasks. Their texts are generated, so that the figures do not change with any other file.
 */
import * as z from "zod"
import type { CountTokens } from "./price.ts"
import { codingTools, type Declaration, declareRead } from "./tools.ts"

export interface Call {
  readonly name: string
  readonly input: object
  readonly result: string
  /** Whether the call outlasts `asyncAfter`. */
  readonly isSlow?: boolean
}

export interface Task {
  readonly title: string
  readonly instructions: string | undefined
  readonly prompt: string
  readonly tools: ReadonlyArray<Declaration>
  /** The calls of each turn before the answer. */
  readonly turns: ReadonlyArray<ReadonlyArray<Call>>
  readonly answer: string
}

const topics = ["invoice", "refund", "shipment", "coupon", "customer", "warehouse", "subscription"]

/** Joins numbered paragraphs until the text is long enough. */
const generateText = (
  paragraph: (topic: string, index: number) => string,
  isLongEnough: (text: string) => boolean
): string => {
  let text = ""
  for (let index = 0; !isLongEnough(text); index++) text += paragraph(topics[index % topics.length]!, index)
  return text
}

const rule = (topic: string, index: number): string =>
  `${index + 1}. Before you change the ${topic} service, read its tests. Keep its stored fields, and say which checks you have run.\n`

const sourceCode = (characters: number): string =>
  generateText(
    (topic, index) =>
      `export const total${index} = (${topic}: Entry): number => {\n  if (${topic}.state === "void") return 0\n  return Math.round(${topic}.cents * ${index + 2})\n}\n\n`,
    (text) => text.length >= characters
  ).slice(0, characters)

const testOutput = (characters: number): string =>
  generateText(
    (topic, index) => `PASS test/${topic}.test.ts > rounds the total of case ${index} (${index + 3} ms)\n`,
    (text) => text.length >= characters
  )

const read = (path: string, characters: number): Call => ({
  name: "read_file",
  input: { path },
  result: sourceCode(characters)
})
const write = (path: string): Call => ({
  name: "write_file",
  input: { path, text: sourceCode(600) },
  result: `Wrote ${path}`
})
const runTests = (path: string, characters: number): Call => ({
  name: "run_tests",
  input: { path },
  result: testOutput(characters),
  isSlow: true
})

export const makeCodingTask = (countTokens: CountTokens): Task => ({
  title: "a realistic task",
  instructions: generateText(rule, (text) => countTokens(text) >= 2_000),
  prompt: "Refunds are a cent too low if the order had a coupon. Find the cause, fix it, and add a test.",
  tools: codingTools,
  turns: [
    [{ name: "search_text", input: { pattern: "Math.round" }, result: sourceCode(1_000) }],
    [read("src/refund.ts", 3_000), read("src/coupon.ts", 2_000)],
    [runTests("test/refund", 1_500)],
    [read("src/invoice.ts", 4_000)],
    [write("src/rounding.ts")],
    [runTests("test/invoice", 600)],
    [read("test/refund.test.ts", 2_500), read("test/coupon.test.ts", 1_200), read("test/orders.ts", 800)],
    [write("test/rounding.test.ts")],
    [runTests("test", 700)],
    [write("src/index.ts")],
    [{ name: "show_diff", input: {}, result: sourceCode(400) }]
  ],
  answer: generateText(
    (topic) =>
      `The ${topic} service rounded each line before it applied the coupon. It now rounds the total once, and a test covers that.\n`,
    (text) => text.length >= 900
  )
})

export const tinyTask: Task = {
  title: "a tiny task",
  instructions: undefined,
  prompt: "Where is order 7?",
  tools: [
    declareRead("find_order", "Looks up an order", { order: z.number() }),
    declareRead("track_parcel", "Says where a parcel is", { parcel: z.string() })
  ],
  turns: [
    [{ name: "find_order", input: { order: 7 }, result: "Sent on Monday as parcel P-31" }],
    [{ name: "track_parcel", input: { parcel: "P-31" }, result: "At the depot in Leeds", isSlow: true }]
  ],
  answer: "It was sent on Monday, and is now at the depot in Leeds."
}
