// Writes the CommonJS entry of each package whose `exports` name one. These adapters extend a framework that ships two
// copies of itself, and must load the copy that the application has loaded. All else stays an ES module.
import fs from "node:fs"
import path from "node:path"
import { build } from "rolldown"
import { published } from "./workspaces.mjs"

for (const { folder, manifest } of published) {
  const entry = manifest.exports?.["."]
  if (entry?.require === undefined) continue
  await build({
    input: path.resolve(folder, entry["@toolscope/source"]),
    external: (id) => !id.startsWith(".") && !path.isAbsolute(id),
    platform: "node",
    tsconfig: false,
    transform: { target: "es2023" },
    output: { file: path.resolve(folder, entry.require.default), format: "cjs", strict: true }
  })
  fs.writeFileSync(path.resolve(folder, entry.require.types), 'export * from "./index.js"\n')
}
