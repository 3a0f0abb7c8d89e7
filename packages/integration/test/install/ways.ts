/**
 * The ways to install that the README describes, each into an empty project outside the checkout.
 */
import { mkdtempSync, readFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { root } from "./packages.ts"
import { succeed, write } from "./project.ts"

export const newFolder = (): string => mkdtempSync(join(tmpdir(), "toolscope-install-"))

export const newProject = (): string => {
  const cwd = newFolder()
  write(cwd, [["package.json", '{ "type": "module" }']])
  return cwd
}

export const shell = async (commands: string, cwd: string): Promise<void> => {
  const quiet = "export npm_config_audit=false npm_config_fund=false npm_config_prefer_offline=true"
  await succeed("sh", ["-ec", `${quiet}\n${commands}`], cwd)
}

/** Runs shell commands in a new project, and returns its folder. */
export const projectAfter = async (commands: string): Promise<string> => {
  const cwd = newProject()
  await shell(commands, cwd)
  return cwd
}

/** The first block of commands in a section of install.md. */
export const commandsOf = (heading: string): string => {
  const section = readFileSync(join(root, "docs/install.md"), "utf8").split(`\n## ${heading}\n`)[1]!
  return /^```sh\n([^`]+)/m.exec(section)![1]!
}

/**
 * An empty repository. `commit` stores the checkout as it is now, except for the paths that it is given.
 * `install` holds the manual's commands that install from it.
 */
export const newRepository = () => {
  const repository = newFolder()
  const git = (...args: ReadonlyArray<string>) =>
    succeed("git", ["--git-dir", repository, "--work-tree", root, ...args], root)
  const commit = async (...without: ReadonlyArray<string>): Promise<void> => {
    await succeed("git", ["init", "--bare"], repository)
    await git("add", "--all", ".", ...without.map((path) => `:!${path}`))
    await git(
      "-c",
      "user.name=test",
      "-c",
      "user.email=test@example.org",
      "commit",
      "--no-gpg-sign",
      "--message",
      "Now"
    )
  }
  const url = `'git+${pathToFileURL(repository).href}'`
  return { commit, install: commandsOf("From git").replace("git+file:///PATH/TO/CLONE", url) }
}

/** The folder of a project's tarballs. Its space tests the quoting. */
export const vendor = "my vendor"

/** The instructions that `npm run tarballs` prints. */
export interface Recipes {
  readonly npm: string
  readonly pnpm: string
  readonly pnpmWorkspace: string
  readonly bun: string
  readonly bunOverrides: string
  readonly onEffect3: string | undefined
}

export const packInto = async (project: string, only?: string): Promise<Recipes> => {
  const args = [
    "--prefix",
    root,
    "run",
    "--silent",
    "tarballs",
    "--",
    vendor,
    ...(only === undefined ? [] : ["--only", only])
  ]
  const printed = await succeed("npm", args, project)
  const [npm, pnpm, onEffect3] = printed.match(/(^ {2}p?npm .*\n)+/gm)!
  const bun = { bun: /^ {2}bun .*/m.exec(printed)![0], bunOverrides: /^"overrides": [^}]+\}/m.exec(printed)![0] }
  return { ...bun, npm, pnpm: pnpm!, pnpmWorkspace: /^overrides:\n(.+\n)+/m.exec(printed)![0], onEffect3 }
}
