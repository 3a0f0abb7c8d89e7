// The folder of a test says what the test needs. Each package has a project for each kind:
// - `test/` (project `core`): runs in this process, in virtual time. Workers are reused. `npm test` runs these.
// - `test/live/` (`core:live`): starts processes or servers, or needs the real clock.
// - `test/proof/` (`core:proof`): works for minutes.
// - `test/frameworks/` (`adk:frameworks`): runs a real agent framework, which is first installed into packages/eval/peers.
// `npm run test:all` runs all four kinds.
import { existsSync, readdirSync } from "node:fs"
import { fileURLToPath } from "node:url"
import { defineConfig, type Plugin } from "vitest/config"
import { isFramework } from "./packages/eval/peers/resolve.ts"

const packages = new URL("./packages/", import.meta.url)

const kinds = [
  {
    suffix: "",
    folder: "test",
    exclude: ["test/{live,proof,frameworks}/**"],
    isolate: false,
    setupFiles: ["../../scripts/vitest/virtualTime.ts"],
    minutes: 2
  },
  {
    suffix: ":live",
    folder: "test/live",
    exclude: [],
    isolate: true,
    setupFiles: [],
    minutes: 4
  },
  { suffix: ":proof", folder: "test/proof", exclude: [], isolate: false, setupFiles: [], minutes: 10 },
  {
    suffix: ":frameworks",
    folder: "test/frameworks",
    exclude: [],
    isolate: false,
    setupFiles: [],
    minutes: 4
  }
]

const peers = fileURLToPath(new URL("eval/peers/install.ts", packages))

const globalSetupOf = (project: string): Array<string> => {
  if (project.endsWith(":frameworks")) return [peers]
  return ["cli:live", "compat:live", "examples:live"].includes(project) ? ["../../scripts/vitest/bundle.ts"] : []
}

/** Finds the frameworks beside the scoreboard. */
const frameworks: Plugin = {
  name: "frameworks",
  enforce: "pre",
  resolveId(specifier) {
    return isFramework(specifier) ? this.resolve(specifier, peers, { skipSelf: true }) : undefined
  }
}

/** Node loads the sources itself, which takes a third less CPU time than Vite's transforms. */
const native = {
  execArgv: ["--conditions=@toolscope/source"],
  experimental: { viteModuleRunner: false, nodeLoader: false }
}

export default defineConfig({
  test: {
    globalSetup: "./scripts/vitest/setup.ts",
    projects: readdirSync(packages).flatMap((name) =>
      kinds
        .filter(({ folder }) => existsSync(new URL(`${name}/${folder}`, packages)))
        .map(({ exclude, folder, isolate, minutes, setupFiles, suffix }) => ({
          extends: false,
          root: fileURLToPath(new URL(`${name}/`, packages)),
          plugins: suffix === ":frameworks" ? [frameworks] : [],
          ssr: { resolve: { conditions: ["@toolscope/source"] } },
          test: {
            name: name + suffix,
            include: [`${folder}/**/*.test.ts`],
            exclude,
            isolate,
            setupFiles,
            globalSetup: globalSetupOf(name + suffix),
            // live tests pass no condition on to their processes, and frameworks need the plugin
            ...(suffix === "" || suffix === ":proof" ? native : {}),
            // Only tests that hang take so long.
            testTimeout: minutes * 60_000,
            hookTimeout: minutes * 60_000,
            typecheck: { enabled: false },
            // Child processes share a cache of compiled code.
            env: { NODE_COMPILE_CACHE: fileURLToPath(new URL("./node_modules/.cache/compile/", import.meta.url)) }
          }
        }))
    )
  }
})
