// Copies a package as it is published: with links that stay inside its tarball, and in `core` with the manual.
import fs from "node:fs"
import { posix as path } from "node:path"

const listFiles = (patterns) =>
  fs
    .globSync(patterns)
    .map((file) => file.replaceAll("\\", "/"))
    .filter((file) => fs.statSync(file).isFile())

/** Code blocks match too, so that they stay as they are. */
const linkOrCode = /^ *```[\s\S]*?^ *```|\[((?:[^[\]]|\[[^\]]*\])*)\]\(([^)\s#:]+)(#[^)\s]*)?\)/gm

/** `places` says where each file or folder of the repository lies in the tarball. A link to any other becomes its text. */
const relink = (text, page, places) =>
  text.replaceAll(linkOrCode, (whole, label, target, anchor = "") => {
    if (target === undefined) return whole
    const shown = relink(label, page, places)
    const place = places.get(path.join(path.dirname(page), target))
    return place === undefined ? shown : `[${shown}](${path.relative(path.dirname(places.get(page)), place)}${anchor})`
  })

const manualHome = "@toolscope/core"

const listManual = () => [
  ...listFiles(["UPGRADING*.md", "docs/*.{md,ts}", "docs/{images,deployment}/**"]).map((file) => [file, file]),
  ["README.md", "docs/overview.md"]
]

const pointer = `\nThe manual ships in the package \`${manualHome}\`: start at \`node_modules/${manualHome}/docs/README.md\`.\n`

export const stage = ({ folder, manifest }, into) => {
  const names = ["LICENSE", "README.md", ...manifest.files.filter((name) => !name.startsWith("!"))]
  const own = listFiles(names.flatMap((name) => [`${folder}/${name}`, `${folder}/${name}/**`]))
  const hasManual = manifest.name === manualHome
  const files = new Map([...own.map((file) => [file, path.relative(folder, file)]), ...(hasManual ? listManual() : [])])
  const places = new Map([...names.map((name) => [`${folder}/${name}`, name]), ...files])
  for (const [file, place] of files) {
    const copy = `${into}/${place}`
    fs.cpSync(file, copy, { dereference: true })
    if (file.endsWith(".md")) fs.writeFileSync(copy, relink(fs.readFileSync(file, "utf8"), file, places))
  }
  if (!hasManual) fs.appendFileSync(`${into}/README.md`, pointer)
  const staged = hasManual ? { ...manifest, files: ["docs", "UPGRADING*.md", ...manifest.files] } : manifest
  fs.writeFileSync(`${into}/package.json`, `${JSON.stringify(staged, null, 2)}\n`)
  return into
}
