/**
 * Records the public types of a package in one file: its declarations without comments, as ambient modules named
 * `released:@toolscope/core/Plan`. The first line lists the paths that users can import.
 */
import { globSync, readFileSync } from "node:fs"
import { dirname, join, relative, resolve, sep } from "node:path"
import ts from "typescript"
import type { Package } from "../checkout.ts"

export const released = (specifier: string): string => `released:${specifier}`

const header = "// entries: "

export const entriesIn = (record: string): ReadonlyArray<string> =>
  record.slice(header.length, record.indexOf("\n")).split(" ")

/** The path under which `exports` offers a file, or else its path below `dist`. */
const specifierOf = ({ exports, name, path }: Package, file: string): string => {
  const isIt = (target: Package["exports"][string]) =>
    typeof target === "object" && target !== null && join(path, target.types) === file
  const key = Object.entries(exports).find(([, target]) => isIt(target))?.[0]
  if (key !== undefined) return name + key.slice(1)
  return `${name}/${relative(join(path, "dist"), file).replaceAll(sep, "/")}`.replace(/\.d\.ts$/, "")
}

const entryFiles = ({ exports, path }: Package): ReadonlyArray<string> => [
  ...new Set(
    Object.entries(exports)
      .filter(([key]) => !key.startsWith("./internal/"))
      .flatMap(([, target]) =>
        typeof target === "object" && target !== null ? globSync(join(path, target.types)) : []
      )
      .toSorted()
  )
]

const printer = ts.createPrinter({ removeComments: true, newLine: ts.NewLineKind.LineFeed })

/** The modules below `internal/shared` to which these records refer. */
const sharedFiles = ({ exports, name, path }: Package, records: string): ReadonlyArray<string> =>
  Object.entries(exports).flatMap(([key, target]) => {
    const isUsed = key.startsWith("./internal/") && records.includes(`"${released(name + key.slice(1))}"`)
    return isUsed && typeof target === "object" && target !== null ? [join(path, target.types)] : []
  })

/** The record of each package. A public type may refer to the plumbing of a sibling, so we repeat until nothing is added. */
export const declarationsOfAll = (packages: ReadonlyArray<Package>, known = ""): ReadonlyArray<string> => {
  const records = packages.map((each) => declarationsOf(each, known))
  return records.join("") === known ? records : declarationsOfAll(packages, records.join(""))
}

const declarationsOf = (own: Package, known: string): string => {
  const entries = entryFiles(own)
  // grows while we iterate, by the internal files that public types refer to
  const files = new Set([...entries, ...sharedFiles(own, known)])
  const rename = (specifier: string, from: string): string => {
    if (specifier.startsWith("@toolscope/")) return released(specifier)
    if (!specifier.startsWith(".")) return specifier
    const file = resolve(dirname(from), specifier.replace(/\.[jt]s$/, ".d.ts"))
    files.add(file)
    return released(specifierOf(own, file))
  }
  const modules: Array<string> = []
  for (const file of files) {
    const body = printer
      .printFile(ts.createSourceFile(file, readFileSync(file, "utf8"), ts.ScriptTarget.Latest))
      .replaceAll(/(?<=\bfrom "|\bimport\("|^import ")[^"]+/gm, (specifier) => rename(specifier, file))
      .replaceAll(/^(export )?declare /gm, "$1")
    modules.push(`declare module "${released(specifierOf(own, file))}" {\n${body}}\n`)
  }
  return `${header}${entries.map((file) => specifierOf(own, file)).join(" ")}\n${modules.join("")}`
}
