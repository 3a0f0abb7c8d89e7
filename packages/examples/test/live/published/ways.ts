/**
 * The ways to install that the README describes, each into an empty project outside the checkout.
 */
import { mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { root } from "./packages.ts"
import { succeed, write } from "./project.ts"

export const newFolder = (): string => mkdtempSync(join(tmpdir(), "toolscope-install-"))

/** Runs shell commands in a new project, and returns its folder. */
export const projectAfter = async (commands: string): Promise<string> => {
  const cwd = newFolder()
  write(cwd, [["package.json", '{ "type": "module" }']])
  const quiet = "export npm_config_audit=false npm_config_fund=false npm_config_prefer_offline=true"
  await succeed("sh", ["-ec", `${quiet}\n${commands}`], cwd)
  return cwd
}

/** Commits the files of the checkout as they are now into a new repository, and returns its URL for npm. */
export const gitUrl = async (): Promise<string> => {
  const repository = newFolder()
  const git = (...args: ReadonlyArray<string>) =>
    succeed("git", ["--git-dir", repository, "--work-tree", root, ...args], root)
  await succeed("git", ["init", "--bare"], repository)
  await git("add", "--all")
  await git("-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "--no-gpg-sign", "--message", "Now")
  return `git+${pathToFileURL(repository).href}`
}

/** Makes the tarballs, and returns the commands that `npm run tarballs` prints for installing them. */
export const tarballCommands = async (): Promise<{ readonly all: string; readonly onEffect3: string }> => {
  const printed = await succeed("npm", ["run", "--silent", "tarballs", "--", join(newFolder(), "my tarballs")], root)
  const [all, onEffect3] = printed.match(/(^ {2}npm .*\n)+/gm)!
  return { all, onEffect3: onEffect3! }
}
