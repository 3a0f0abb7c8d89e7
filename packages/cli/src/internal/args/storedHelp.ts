/**
 * Arguments such as `run --help`, each with the text that the parser answers. The build fills this list
 * (`scripts/bundle/help.mjs`), because loading the parser takes ten times as long as starting Node.
 */
export const storedHelp: ReadonlyArray<readonly [argv: ReadonlyArray<string>, text: string]> = []
