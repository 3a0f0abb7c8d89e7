/** Reads fixtures, by their paths from this folder. */
import { readFileSync } from "node:fs"
import { fileURLToPath } from "node:url"

export const pathOf = (file: string): string => fileURLToPath(new URL(file, import.meta.url))

export const readJson = (file: string): any => JSON.parse(readFileSync(pathOf(file), "utf8"))

export const readLines = (file: string): Array<any> =>
  readFileSync(pathOf(file), "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line))
