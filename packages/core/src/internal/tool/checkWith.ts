/** Checks the field `checkWith` of a contract. */

export const isListOfNames = (given: unknown): given is ReadonlyArray<string> =>
  Array.isArray(given) && given.every((name) => typeof name === "string")

/** One message for each name that is not among the `reads` which the model can call. */
export const wrongLookUps = (tool: string, checkWith: unknown, reads: ReadonlyArray<string>): ReadonlyArray<string> =>
  (isListOfNames(checkWith) ? checkWith : [])
    .filter((name) => !reads.includes(name))
    .map((name) => {
      const remedy =
        reads.length === 0 ? "add that tool, with a read-only contract" : `write one of ${reads.join(", ")}`
      return `checkWith of ${JSON.stringify(tool)} names ${JSON.stringify(name)}, which is no read-only tool here: ${remedy}`
    })
