// Adds the manual to TypeDoc's site. docs/README.md decides the sections, and the order of their pages.
import { globSync, readFileSync, statSync } from "node:fs"
import { dirname, join, relative } from "node:path"
import { Comment, Converter, IndexEvent, ReflectionKind } from "typedoc"

export const contents = "docs/README.md"

/** @type {(file: string) => string} */
const titleOf = (file) => /^# (.*)/.exec(readFileSync(file, "utf8"))[1].replaceAll("`", "")

/** @type {ReadonlyArray<{ file: string, section: string, title: string }>} */
const indexed = readFileSync(contents, "utf8")
  .split(/^## /m)
  .flatMap((text) =>
    [...text.matchAll(/\]\(([^)#]+\.md)\)/g)].map(([, path]) => {
      const file = join("docs", path)
      return { file, section: text.split("\n")[0], title: titleOf(file) }
    })
  )
  // the first link to a page decides its section
  .filter(({ file }, at, all) => all.findIndex((other) => other.file === file) === at)

const listed = new Set([join(contents), ...indexed.map(({ file }) => file)])
const unlisted = globSync("docs/**/*.md").filter((file) => !listed.has(file))
if (unlisted.length > 0) throw new Error(`Add a link to ${unlisted.join(", ")} to ${contents}`)

/** A browser would show the other Markdown files to which pages link as raw text, so they become pages too. */
const reached = new Set(listed)
for (const file of reached)
  for (const [, path] of readFileSync(file, "utf8").matchAll(/\]\(([^)#:]+\.md)[)#]/g))
    reached.add(join(dirname(file), path))
const further = [...reached.difference(listed)].sort()

export const pages = [...indexed, ...further.map((file) => ({ file, section: "Further pages", title: titleOf(file) }))]

/** TypeDoc copies linked files into the site, but no folders. Those links lead from .cache/api/documents into the clone. */
const withFolderInClone = (part, files) => {
  const path = part.kind === "relative-link" ? files.resolvePath(part.target) : undefined
  return path !== undefined && statSync(path).isDirectory()
    ? { kind: "text", text: `../../../${relative(".", path)}/` }
    : part
}

/** TypeDoc leaves code out of a heading's anchor, and GitHub does not. As plain text, it gets the same anchor in both. */
const withPlainHeading = (part, at, parts) => {
  const isInHeading = part.kind === "code" && /\n#+ .*$/.test(parts[at - 1]?.text ?? "")
  return isInHeading ? { kind: "text", text: part.text.replaceAll("`", "") } : part
}

/** Names each page by its heading, and files it under its section. @param {import("typedoc").Application} app */
export const namePages = (app) => {
  app.converter.on(Converter.EVENT_CREATE_DOCUMENT, (_, document) => {
    const path = document.project.files.getReflectionPath(document)
    const page = pages.find(({ file }) => relative(".", path) === file)
    if (page === undefined) return
    document.name = page.title
    document.frontmatter.category = page.section
    document.relevanceBoost = { Learn: 12, Guides: 12, Reference: 5 }[page.section] ?? 1
    document.content = document.content
      .map((part) => withFolderInClone(part, document.project.files))
      .map(withPlainHeading)
  })
}

/** The headings of a page, and the terms that it defines in bold. A bold sentence is a warning, and no term. */
const topicsOf = ({ content }) => {
  const prose = Comment.combineDisplayParts(content).replaceAll(/^```[^]*?^```/gm, "")
  return prose.match(/(?<=^##+ ).*|(?<=\*\*)\w+(?: \w+){0,2}(?=\*\*)/gm) ?? []
}

/**
 * Ranks a page that teaches a topic above the symbols that have its words in their names.
 * @param {import("typedoc").Application} app
 */
export const searchTopics = (app) => {
  app.renderer.on(IndexEvent.PREPARE_INDEX, ({ searchFields, searchFieldWeights, searchResults }) => {
    // the index divides by a field's length over its average, and thousands of symbols have no topics
    Object.assign(searchFieldWeights, { title: 1_500, topics: 300 })
    for (const [at, reflection] of searchResults.entries())
      if (reflection.isDocument())
        Object.assign(searchFields[at], { title: reflection.name, topics: topicsOf(reflection).join(" ") })
  })
}

/** The export that a link's text names, such as `Contract.once`, among those that the linked source file declares or exports. */
const symbolOf = (project, text, file) => {
  const name = text.replaceAll("`", "")
  return Object.values(project.reflections).find((reflection) => {
    if (!reflection.isDeclaration() || !`.${reflection.getFullName()}`.endsWith(`.${name}`)) return false
    if (reflection.kindOf(ReflectionKind.SomeModule)) return file.endsWith(`/${name}.ts`)
    // a field of an unnamed type has no page
    if (reflection.parent.kindOf(ReflectionKind.TypeLiteral)) return false
    return [reflection, reflection.parent].some((one) => {
      const { packageName = "", packagePath } = project.getSymbolIdFromReflection(one) ?? {}
      const folder = packageName.split("/")[1] ?? "cli"
      return packagePath !== undefined && file.endsWith(join(folder, packagePath))
    })
  })
}

/** In a clone, a link to a symbol opens its source file. On the site, it opens its page. @param {import("typedoc").ProjectReflection} project */
export const linkSymbols = (project) => {
  for (const { content } of project.getReflectionsByKind(ReflectionKind.Document))
    for (let at = content.length - 1; at >= 3; at--) {
      const [before, text, , link, after] = content.slice(at - 3)
      if (link?.kind !== "relative-link" || text.kind !== "code" || !before.text.endsWith("[")) continue
      const target = symbolOf(project, text.text, project.files.resolvePath(link.target) ?? "")
      if (target === undefined) continue
      before.text = before.text.slice(0, -"[".length)
      after.text = after.text.slice(")".length)
      content.splice(at - 2, 3, { kind: "inline-tag", tag: "@linkcode", text: text.text.slice(1, -1), target })
    }
}

/** Puts the manual before the packages, in the navigation and the search. @param {import("typedoc").ProjectReflection} project */
export const putManualFirst = (project) => {
  const sections = [...Map.groupBy(pages, ({ section }) => section)].map(([section, listed]) => {
    const category = project.categories.find(({ title }) => title === section)
    category.children = listed.map(({ title }) => category.children.find(({ name }) => name === title))
    return category
  })
  const packages = project.categories.filter((category) => !sections.includes(category))
  for (const category of packages) category.title = `API: ${category.title}`
  project.categories = [...sections, ...packages]
  // otherwise dozens of options named `approval` bury the guide
  for (const option of project.getReflectionsByKind(ReflectionKind.Property)) option.relevanceBoost = 0.1
}
