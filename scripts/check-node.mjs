// Must run on any Node: it reports an old version in one line, before newer syntax or flags fail with obscure errors.
import { isSupportedNode } from "./npm.mjs"

if (!isSupportedNode(process.versions.node)) {
  console.error(
    `Toolscope needs Node >= 22.19, this is ${process.versions.node}: run \`npm ci\` without --omit=optional (it brings Node 24 for the npm scripts), or install a newer Node.`
  )
  process.exit(1)
}
