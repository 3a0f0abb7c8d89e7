/**
 * Checks the field `checkWith` of a contract: the read-only tools with which a model can verify whether a write
 * happened.
 */

export const isListOfNames = (value: unknown): value is ReadonlyArray<string> =>
  Array.isArray(value) && value.every((name) => typeof name === "string")

/** One message for each name that is not among the read-only tools that the model can call. */
export const listCheckWithProblems = (
  tool: string,
  checkWith: unknown,
  readOnlyTools: ReadonlyArray<string>
): ReadonlyArray<string> =>
  (isListOfNames(checkWith) ? checkWith : [])
    .filter((name) => !readOnlyTools.includes(name))
    .map((name) => {
      const remedy =
        readOnlyTools.length === 0
          ? "add that tool, with a read-only contract"
          : `write one of ${readOnlyTools.join(", ")}`
      return `checkWith of ${JSON.stringify(tool)} names ${JSON.stringify(name)}, which is no read-only tool here: ${remedy}`
    })
