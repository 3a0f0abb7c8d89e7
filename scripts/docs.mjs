// `npm run docs` builds one site from the manual and the docstrings in .cache/api, with the flags of the command from its `--help`, and the
// tables of the laws and the hostile tools from their definitions. Exits with 1 if the sources do not compile, a link is broken, or a value has no category.
import { Laws, Zoo } from "@toolscope/testing"
import { execFileSync } from "node:child_process"
import { existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, resolve } from "node:path"
import { Application, Comment, CommentTag, Converter, OptionDefaults, ReflectionKind, TSConfigReader } from "typedoc"
import "./check-node.mjs"
import { categoryOrder, fileUntagged, listUncategorised } from "./docs.categories.mjs"
import { contents, linkSymbols, namePages, pages, putManualFirst, searchTopics } from "./docs.manual.mjs"

const out = ".cache/api"
const scratch = ".cache/api-input"
mkdirSync(scratch, { recursive: true })

/** The help of a command, followed by that of its subcommands. */
const helpOf = (...command) => {
  const args = ["--conditions=@toolscope/source", "packages/cli/src/bin.ts", ...command, "--help"]
  const text = execFileSync(process.execPath, args, { encoding: "utf8", env: { ...process.env, NO_COLOR: "1" } })
  const subcommands = text.split("SUBCOMMANDS\n")[1]?.match(/^ {2}[a-z]+/gm) ?? []
  return [
    `## ${["toolscope", ...command].join(" ")}\n\n\`\`\`text\n${text.trimEnd()}\n\`\`\`\n`,
    ...subcommands.flatMap((name) => helpOf(...command, name.trim()))
  ]
}
writeFileSync(
  `${scratch}/flags.md`,
  `---\ntitle: Flags\nsummary: The help text of every subcommand.\ncategory: The command\n---\n\n${helpOf().join("\n")}`
)

// TypeDoc describes a symbol in the first package that exports it, and links to it from the others
const manifests = new Set([
  "packages/core/package.json",
  "packages/promise/package.json",
  ...globSync("packages/*/package.json")
])
/** Entry points that the index of their package does not export. */
const subpaths = {
  "@toolscope/ai-sdk": ["chat"],
  "@toolscope/code": ["promise"],
  "@toolscope/support": ["text", "processes"],
  "@toolscope/testing": ["promise", "chat"],
  toolscope: ["ui"]
}
/** The name under which users import each entry point, by its file. */
const entries = new Map(
  [...manifests].flatMap((file) => {
    const { name, private: isPrivate } = JSON.parse(readFileSync(file, "utf8"))
    const sourceOf = (base) => resolve(dirname(file), `src/${base}.ts`)
    const main = ["index", "main"].map(sourceOf).find(existsSync)
    const others = (subpaths[name] ?? []).map((base) => [sourceOf(base), `${name}/${base}`])
    return isPrivate ? [] : [...(main === undefined ? [] : [[main, name]]), ...others]
  })
)
const compilerOptions = {
  noEmit: true,
  emitDeclarationOnly: false,
  composite: false,
  incremental: false,
  declarationMap: false,
  rootDir: "../.."
}
writeFileSync(
  `${scratch}/tsconfig.json`,
  JSON.stringify({
    extends: "../../tsconfig.json",
    compilerOptions: { ...compilerOptions, tsBuildInfoFile: null },
    files: [...entries.keys()]
  })
)

const app = await Application.bootstrap(
  {
    name: "Toolscope",
    entryPoints: [...entries.keys()],
    tsconfig: `${scratch}/tsconfig.json`,
    projectDocuments: [...pages.map(({ file }) => file), `${scratch}/flags.md`],
    readme: contents,
    searchInDocuments: true,
    searchInComments: true,
    customCss: "scripts/docs.css",
    highlightLanguages: [...OptionDefaults.highlightLanguages, "diff", "sql"],
    headings: { readme: false, document: false },
    excludeInternal: true,
    excludeExternals: true,
    excludePrivate: true,
    disableSources: true,
    // `npm run check` has checked the types with the compiler that builds the packages
    skipErrorChecking: true,
    categoryOrder,
    defaultCategory: "Types",
    navigation: { includeCategories: true, includeFolders: false },
    sortEntryPoints: false,
    useFirstParagraphOfCommentAsSummary: true,
    sort: ["source-order"],
    // TypeDoc would refuse links to folders. links.test.ts checks the paths of the manual
    validation: { notExported: false, invalidPath: false, invalidLink: true },
    treatValidationWarningsAsErrors: true
  },
  [new TSConfigReader()]
)

namePages(app)
searchTopics(app)

/** The comment at the top of a module. TypeDoc reads it only if it has a `@module` tag. */
const headerOf = (source) => {
  const header = /^\/\*\*([\s\S]*?)\*\//.exec(source)?.[1] ?? ""
  const text = header.replaceAll(/^ *\* ?|@(?:since|category) .*/gm, "").trim()
  const category = /@category (.*)/.exec(header)?.[1]
  return new Comment(
    text.split(/\{@link ([^}]*)\}/).map((part, i) => ({ text: part, ...(i % 2 === 0 ? { kind: "text" } : link) })),
    category === undefined ? [] : [new CommentTag("@category", [{ kind: "text", text: category }])],
    new Set(header.match(/@hidden/))
  )
}
const link = { kind: "inline-tag", tag: "@link" }
app.converter.on(Converter.EVENT_CREATE_DECLARATION, (context, reflection) => {
  if (!reflection.kindOf(ReflectionKind.SomeModule)) return
  const file = context.getSymbolFromReflection(reflection)?.valueDeclaration
  if (file?.fileName === undefined) return
  reflection.name = entries.get(resolve(file.fileName)) ?? reflection.name
  reflection.comment = headerOf(file.text)
})
app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
  for (const module of project.getReflectionsByKind(ReflectionKind.SomeModule))
    if (module.comment?.hasModifier("@hidden")) project.removeReflection(module)
  fileUntagged(project)
  for (const name of listUncategorised(project)) app.logger.error(`${name} needs an @category in its docstring`)
})

const project = await app.convert()
if (project === undefined) process.exit(1)
putManualFirst(project)
linkSymbols(project)
// TypeDoc would describe a re-export with the comment above its `export`, which may be the header of the file
for (const reference of project.getReflectionsByKind(ReflectionKind.Reference)) {
  const target = reference.getTargetReflectionDeep()
  reference.comment = new Comment((target.comment ?? target.signatures?.[0]?.comment)?.summary)
}
/** Appends a table to the description of an export of `@toolscope/testing`. */
const addTable = (path, head, rows) => {
  const text = [head, head.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n")
  project.getChildByName(["@toolscope/testing", ...path]).comment.summary.push({ kind: "text", text: `\n\n${text}` })
}
addTable(
  ["Laws", "all"],
  ["id", "name", "statement"],
  Laws.all.map(({ id, name, statement }) => [id, name, statement])
)
addTable(
  ["Zoo", "animals"],
  ["animal", "tool", "what the tool does"],
  Object.entries(Zoo.animals).map(([name, { shows, tool }]) => [`\`${name}\``, `\`${tool}\``, shows])
)
app.validate(project)
await app.generateDocs(project, out)
console.log(`open ${out}/index.html`)
process.exit(app.logger.hasErrors() || app.logger.hasWarnings() ? 1 : 0)
