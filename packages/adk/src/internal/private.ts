/**
 * The private fields of ADK that we read, and the check that this version has them. Without one, a tool could run
 * before a callback has refused it, or a rule could judge other input than the tool gets.
 */
import { type BaseTool, FunctionTool, type InvocationContext, LlmAgent } from "@google/adk"

const unsupported = (missing: ReadonlyArray<string>): Error =>
  new Error(
    `@toolscope/adk does not support this version of @google/adk, which lacks ${missing.join(", ")}. Install @google/adk 2.7.0, or a newer @toolscope/adk`
  )

const getters = {
  before: "canonicalBeforeToolCallbacks",
  after: "canonicalAfterToolCallbacks",
  error: "canonicalOnToolErrorCallbacks",
  model: "canonicalModel"
}

/** The agent's own callbacks around a tool. */
export const callbacksOf = (
  { agent }: InvocationContext,
  when: "before" | "after" | "error"
): ReadonlyArray<(call: object) => unknown> => Object(agent)[getters[when]] ?? []

export const hasModel = ({ agent }: InvocationContext): boolean => getters.model in Object(agent)

/** The schema with which a `FunctionTool` was made. */
export const schemaOf = (tool: BaseTool): any => Reflect.get(tool, "parameters")

export const needsConfirmation = (tool: BaseTool): boolean => Boolean(Reflect.get(tool, "requireConfirmation"))

export const pluginsOf = ({ pluginManager }: InvocationContext): Iterable<{ readonly name: string }> => {
  const { plugins } = Object(pluginManager)
  if (plugins === undefined) throw unsupported(["PluginManager.plugins"])
  return plugins
}

/** Throws if the installed ADK is not the one that we know. */
export const checkVersion = (): void => {
  const parameters = {}
  const sample = new FunctionTool({
    name: "sample",
    description: "",
    parameters,
    requireConfirmation: true,
    execute: () => {}
  })
  const missing = [
    ...Object.values(getters)
      .filter((name) => !(name in LlmAgent.prototype))
      .map((name) => `LlmAgent.${name}`),
    ...(schemaOf(sample) === parameters ? [] : ["FunctionTool.parameters"]),
    ...(needsConfirmation(sample) ? [] : ["FunctionTool.requireConfirmation"])
  ]
  if (missing.length > 0) throw unsupported(missing)
}
