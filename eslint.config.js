import tseslint from "typescript-eslint"
import toolscope from "./packages/lint/src/index.ts"

const peers = "packages/{eval/peers,*/test/frameworks}/**/*.ts"

// What `Effect.gen` and typed errors make meaningless is off; floating and misused promises stay on, everywhere.
export default tseslint.config(
  {
    ignores: [
      "**/dist/**",
      "**/node_modules/**",
      "**/.cache/**",
      "packages/examples/demo/trip.ts",
      "packages/core/legacy/**",
      "packages/compat/released/**"
    ]
  },
  {
    // without types: scripts have none, and the peers of the eval and the tests of frameworks are written against packages that are not installed here
    files: ["**/*.{js,mjs,cjs}", peers],
    extends: [tseslint.configs.strict],
    rules: {
      "@typescript-eslint/no-unused-vars": ["error", { argsIgnorePattern: "^_", varsIgnorePattern: "^_" }],
      "@typescript-eslint/no-non-null-assertion": "off",
      "@typescript-eslint/no-explicit-any": "off",
      "@typescript-eslint/no-invalid-void-type": "off",
      "@typescript-eslint/no-dynamic-delete": "off"
    }
  },
  {
    // mistakes that the compiler would find in TypeScript
    files: ["**/*.{js,mjs,cjs}"],
    languageOptions: {
      globals: Object.fromEntries(Object.getOwnPropertyNames(globalThis).map((name) => [name, "readonly"]))
    },
    rules: {
      "no-undef": "error",
      "no-const-assign": "error",
      "no-dupe-keys": "error",
      "no-unreachable": "error",
      "prefer-const": "error"
    }
  },
  { files: ["**/*.cjs"], languageOptions: { sourceType: "commonjs" } },
  {
    files: ["**/*.ts"],
    ignores: [peers],
    extends: [tseslint.configs.strictTypeChecked],
    languageOptions: {
      parserOptions: {
        // one program for all packages: one for each would need far more memory
        project: "tsconfig.lint.json",
        tsconfigRootDir: import.meta.dirname
      }
    },
    rules: {
      "@typescript-eslint/no-unused-vars": ["error", { argsIgnorePattern: "^_", varsIgnorePattern: "^_" }],
      "@typescript-eslint/no-non-null-assertion": "off",
      "@typescript-eslint/no-explicit-any": "off",
      "@typescript-eslint/no-unsafe-argument": "off",
      "@typescript-eslint/no-unsafe-assignment": "off",
      "@typescript-eslint/no-unsafe-call": "off",
      "@typescript-eslint/no-unsafe-member-access": "off",
      "@typescript-eslint/no-unsafe-return": "off",
      "@typescript-eslint/no-empty-object-type": "off",
      "@typescript-eslint/no-confusing-void-expression": "off",
      "@typescript-eslint/no-invalid-void-type": "off",
      "@typescript-eslint/restrict-template-expressions": "off",
      "@typescript-eslint/no-unnecessary-type-parameters": "off",
      "@typescript-eslint/unified-signatures": "off",
      "@typescript-eslint/only-throw-error": "off",
      "@typescript-eslint/prefer-promise-reject-errors": "off",
      "@typescript-eslint/no-dynamic-delete": "off",
      "@typescript-eslint/restrict-plus-operands": ["error", { allowNumberAndString: true }],
      "no-restricted-imports": [
        "error",
        {
          paths: [{ name: "effect", message: "Import the module: effect/Effect. The barrel costs 300 ms at start." }],
          patterns: [
            {
              group: [
                "@toolscope/*/internal/*",
                "!@toolscope/*/internal/shared",
                "@toolscope/*/dist/**",
                "./**/dist/**",
                "../**/dist/**"
              ],
              message: "That is internal to its package."
            }
          ]
        }
      ]
    }
  },
  {
    // our own rules, except where something misbehaves on purpose
    ...toolscope.configs.recommended,
    files: ["packages/*/src/**/*.ts"],
    ignores: [
      "packages/bench/src/{contenders,stepContenders}.ts",
      "packages/examples/src/cancel/{runners,world}.ts",
      "packages/testing/src/internal/zoo/perform.ts"
    ]
  },
  {
    // the shutdown of the gateway waits for the same report, so it cannot belong to the request
    files: ["packages/mcp/src/internal/gateway/requests.ts"],
    rules: { "toolscope/no-detached-effect": "off" }
  },
  {
    // these are linted against loose declarations of their frameworks, whose real types need the assertions
    files: ["packages/{langgraph,openai-agents,adk}/src/**"],
    rules: { "@typescript-eslint/no-unnecessary-type-assertion": "off" }
  },
  {
    // ESTree names its nodes with strings, typescript-eslint with an enum of the same strings
    files: ["packages/lint/src/**"],
    rules: { "@typescript-eslint/no-unsafe-enum-comparison": "off" }
  },
  {
    // the deprecated layer, and the files that offer it
    files: [
      "**/legacy/**",
      "**/legacy.test.ts",
      "packages/agent/src/{Agent,End}.ts",
      "packages/cli/src/{commands/schema,internal/refusal}.ts",
      "packages/core/src/{Decision,Fanout,FanoutError,PlanDocument,QuestionError,Session,Snapshot,Tool}.ts",
      "packages/core/src/internal/{engine/liveRun,session/plannerSession,session/types}.ts",
      "packages/mcp/src/Gateway.ts",
      "packages/{proof/**/*.ts,testing/src/Explorer.ts,testing/src/internal/explorer/*.ts,testing/test/explorer.test.ts}",
      "packages/promise/src/index.ts",
      "packages/promise/src/internal/{questions/answering,run/report,session/openSession,session/sessionOptions,session/sessionTypes}.ts"
    ],
    rules: { "@typescript-eslint/no-deprecated": "off" }
  },
  {
    files: ["**/test/**", "**/typetest/**"],
    rules: {
      "@typescript-eslint/restrict-plus-operands": "off",
      "@typescript-eslint/require-await": "off",
      "no-restricted-imports": "off"
    }
  }
)
