/**
 * A **wrapper** is a composite tool with `Shell` inside it, at any depth. An answer stores the version of the words for its result.
 * After an answer without one, the model reads no output of a failed command there.
 */
import type { Tool } from "@toolscope/core"
import type { Words } from "@toolscope/core/internal/shared/reports"
import { hasShells, isShellCommand } from "@toolscope/core/internal/shared/tools"
import { currentWrapperWords, hasBehaviour } from "../rules.ts"

const wrapsShell = (tool: Tool.Any | undefined): boolean =>
  tool?.tools?.some((inner) => isShellCommand(inner.contract) || wrapsShell(inner)) === true

export const makeWrapperWordsField = (tools: Iterable<Tool.Any>): { readonly wrapperWords?: number } =>
  hasShells() && [...tools].some(wrapsShell) ? { wrapperWords: currentWrapperWords } : {}

/** The words for the result of one call. */
export const chooseWordsOfCall = (
  tool: Tool.Any | undefined,
  turn: { readonly wrapperWords?: number | undefined },
  words: Words
): Words =>
  !hasBehaviour(turn, "showsWrappedOutput") && hasShells() && wrapsShell(tool)
    ? (current, inRelease05, inRelease011 = current) => words(inRelease011, inRelease05)
    : words
