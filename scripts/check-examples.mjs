// Type-checks every program in README.md, in the manual and in docstrings. The tests run them.
import { spawnSync } from "node:child_process"
import { writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { comments, pages, root, write } from "../packages/integration/test/manual/programs.ts"

const programs = write("types", [...pages, ...comments])
const folder = dirname(programs[0].file)
const compilerOptions = {
  noEmit: true,
  emitDeclarationOnly: false,
  composite: false,
  incremental: false,
  declarationMap: false,
  noUnusedLocals: false,
  rootDir: "../../../..",
  tsBuildInfoFile: null
}
writeFileSync(
  join(folder, "tsconfig.json"),
  JSON.stringify({ extends: "../../../../tsconfig.json", compilerOptions, include: ["*.ts"] })
)
const { status } = spawnSync(process.execPath, [join(root, "node_modules/ts7/bin/tsc"), "-p", folder], {
  stdio: "inherit"
})
process.exit(status ?? 1)
