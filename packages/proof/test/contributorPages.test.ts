/**
 * The contributor's pages name only files, symbols and npm scripts that exist. `links.test.ts` checks their links.
 *
 * A symbol exists if it is a word of our code outside comments. So this finds a name that is gone, but not one whose meaning has changed.
 */
import { assert, describe, it } from "@effect/vitest"
import { groupBy } from "effect/Array"
import { globSync, readdirSync, readFileSync } from "node:fs"
import { basename, join } from "node:path"
import { fileURLToPath } from "node:url"

const root = fileURLToPath(new URL("../../../", import.meta.url))
const read = (path: string): string => readFileSync(join(root, path), "utf8")

/** These folders hold what a tool has written, or the names of earlier releases. */
const skippedFolders = new Set([".cache", ".git", "chaos-failures", "dist", "node_modules", "released", "tarballs"])

/** Lists the files and folders below `folder`. The path of a folder ends with a slash. */
const listPaths = (folder: string): ReadonlyArray<string> =>
  readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = folder + entry.name
    if (!entry.isDirectory()) return [path]
    return skippedFolders.has(entry.name) ? [`${path}/`] : [`${path}/`, ...listPaths(`${path}/`)]
  })

const paths = listPaths("")
const pathsByName = new Map(Object.entries(groupBy(paths, (path) => basename(path))))

/** Drops each line that begins as a comment does, because a comment may keep an old name. */
const readCode = (path: string): string => read(path).replaceAll(/^\s*(?:\/\/|\/?\*).*/gm, "")

/** Leaves out the files of tests, whose local variables may keep an old name. Their helpers count. */
const sourceFiles = paths.filter((path) => /(?<!\.test)\.(?:ts|mjs)$/.test(path))
const wordsOfCode = new Set(sourceFiles.flatMap((path) => readCode(path).match(/\w+/g) ?? []))

const scripts: Record<string, string> = JSON.parse(read("package.json")).scripts

/** The pages use these names on purpose, although the source lacks them. */
const otherNames = new Set([
  // names of other projects
  ...["effect/ai", "RcMap", "Schema.standardSchemaV1", "server/discover", "micromamba", "/proc"],
  // files that a command writes
  ...[".cache/python", ".git/toolscope-same", "chaos-failures/", "ledger.json", "run.json", "tarballs/"],
  // placeholders
  ...["FOLDER/turn", "VERSION", "VERSION/stored/NAME.json", "packages/core/test/golden/VERSION/storedValues.json"],
  // an example of a bad name
  "purse"
])

const isPath = (name: string): boolean =>
  /^[\w.*/-]+$/.test(name) && /\/|\.(?:[cm]?js|tsx?|json|md|sql|ya?ml)$/.test(name)
const isSymbol = (name: string): boolean => /^[A-Za-z_]\w*(?:\.\w+)*(?:\(\))?$/.test(name)

/** A page may leave out the folders above a path, and the slash after a folder. `*` stands for one name, and `**` for several. */
const findPaths = (name: string): ReadonlyArray<string> => {
  const pattern = name.replaceAll(".", "\\.").replaceAll(/\*+/g, (stars) => (stars === "*" ? "[^/]+" : ".+"))
  const ending = new RegExp(`(?:^|/)${pattern}/?$`)
  return (pathsByName.get(basename(name)) ?? []).filter((path) => ending.test(path))
}

const exists = (name: string): boolean => {
  if (otherNames.has(name)) return true
  const script = /^npm run (\S+)/.exec(name)?.[1]
  if (script !== undefined) return script in scripts
  if (isPath(name)) return findPaths(name).length > 0
  if (isSymbol(name)) return name.match(/\w+/g)!.every((word) => wordsOfCode.has(word))
  // anything else is a flag, a phrase or a piece of code
  return true
}

const isSymbolInFile = (symbol: string, file: string): boolean =>
  findPaths(file).some((path) => new RegExp(`\\b${symbol}\\b`).test(readCode(path)))

/** Returns each name in backticks that does not exist, and each "`symbol` in `file.ts`" whose file lacks that symbol. */
const findWrongNames = (page: string): ReadonlyArray<string> => {
  const prose = page.replaceAll(/^```[^]*?^```/gm, "")
  const names = [...prose.matchAll(/(`+)(.+?)\1/g)].map(([, , name]) => name!)
  const misplaced = [...prose.matchAll(/`(\w+)` in\s+`([\w./]+\.ts)`/g)]
    .filter(([, symbol, file]) => !isSymbolInFile(symbol!, file!))
    .map(([, symbol, file]) => `${symbol} in ${file}`)
  return [...names.filter((name) => !exists(name)), ...misplaced]
}

describe("the contributor's pages", () => {
  const guides = globSync("docs/contributing/*.md", { cwd: root }).toSorted()

  for (const page of ["CONTRIBUTING.md", "packages/README.md", ...guides])
    it(`${page} names only what exists`, () => assert.deepStrictEqual(findWrongNames(read(page)), []))

  it("would fail for a wrong file, folder, symbol, place or script", () => {
    assert.isNotEmpty(guides)
    const wrong = ["engine/noSuchFile.ts", "inbox/closeRun.ts", "noSuchFolder/", "Fanout.noSuchName", "npm run nothing"]
    const page = `${wrong.map((name) => `\`${name}\``).join(", ")}, and \`takeTurn\` in \`engine/closeRun.ts\``
    assert.deepStrictEqual(findWrongNames(page), [...wrong, "takeTurn in engine/closeRun.ts"])
  })
})
