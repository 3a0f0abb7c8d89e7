// Must run on any Node: it reports an old version in one line, before newer syntax or flags fail with obscure errors.
if (Number.parseInt(process.versions.node, 10) < 26) {
  console.error(
    `Toolscope needs Node >= 26, this is ${process.versions.node}: install a newer one, as with \`nvm install 26\`.`
  )
  process.exit(1)
}
