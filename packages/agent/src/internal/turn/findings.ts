/**
 * The texts that a sub-agent wrote before it ended without an answer. They may hold most of what its caller needs.
 */
import type { Report } from "@toolscope/core"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import { Answer } from "../provider/answer.ts"

/** `written` is the field in which the calling model reads those texts. */
export const makeWrittenField = (texts: ReadonlyArray<string>): { readonly written?: string } => {
  const written = texts.filter((text) => text.trim() !== "").join("\n\n")
  return written === "" ? {} : { written }
}

const isAnswer = Schema.is(Schema.Struct({ text: Answer.fields.text, usage: Answer.fields.usage }))

/** A sub-agent that was stopped or timed out returns no `NoAnswer`, so we read the answers of its model from the report. */
export const collectSubAgentTexts = ({
  calls = [],
  error,
  outcome
}: Report.Json["calls"][number]): { readonly written?: string } =>
  outcome === "Succeeded" || Predicate.hasProperty(error?.details, "written")
    ? {}
    : makeWrittenField(calls.flatMap(({ tool, value }) => (tool === "model" && isAnswer(value) ? [value.text] : [])))
