import js from "@eslint/js";
import { defineConfig } from "eslint/config";
import tseslint from "typescript-eslint";

const testModifiers = "/^(only|skip|skipIf|runIf|todo|fails)$/";

export default defineConfig(
  { ignores: ["dist/", "coverage/", ".stryker-tmp/", "traces-out/"] },
  js.configs.recommended,
  { languageOptions: { globals: { console: "readonly", process: "readonly", URL: "readonly" } } },
  {
    files: ["**/*.ts", "**/*.mts", "**/*.tsx"],
    extends: [tseslint.configs.recommendedTypeChecked],
    languageOptions: { parserOptions: { project: true, tsconfigRootDir: import.meta.dirname } },
    rules: {
      // An async function without await is the simplest way to implement an asynchronous interface.
      "@typescript-eslint/require-await": "off",
      "no-duplicate-imports": "error",
      "@typescript-eslint/no-import-type-side-effects": "error",
      "@typescript-eslint/non-nullable-type-assertion-style": "error",
      "@typescript-eslint/no-unused-vars": [
        "error",
        { ignoreRestSiblings: true, argsIgnorePattern: "^_" },
      ],
      "@typescript-eslint/switch-exhaustiveness-check": [
        "error",
        { considerDefaultExhaustiveForUnions: true },
      ],
    },
  },
  {
    // `incident` and `validate` judge logs and histories, and have no results.
    files: ["checker/**/*.ts", "checker/**/*.tsx"],
    ignores: [
      "checker/verdict/**",
      "checker/analysis/incident/**",
      "checker/cli/commands/validate-*",
    ],
    rules: {
      "no-restricted-syntax": [
        "error",
        ...[
          "MemberExpression[object.name=exitCodes][computed=false]",
          ":matches(ReturnStatement, ArrowFunctionExpression) > Literal[value=pass]",
          ":matches(ReturnStatement, ArrowFunctionExpression) > ConditionalExpression > Literal[value=pass]",
          "Property[key.name=answer] > Literal[value=pass]",
        ].map((selector) => ({
          selector,
          message: "Only checker/verdict says PASS. Hand it results, and use its answer.",
        })),
      ],
    },
  },
  {
    files: ["test/**/*.ts"],
    rules: {
      "no-restricted-syntax": [
        "error",
        ...[
          `MemberExpression[object.name=/^(test|describe|context)$/][property.name=${testModifiers}]`,
          `CallExpression[callee.name=/^(test|describe)$/] > ObjectExpression > [key.name=${testModifiers}]`,
        ].map((selector) => ({
          selector,
          message: "Every test must run. Move a costly one to the slow or the integration suite.",
        })),
      ],
    },
  },
  {
    files: ["test/**/*.test.ts"],
    rules: {
      "no-restricted-imports": [
        "error",
        { patterns: [{ regex: "^node:assert", message: "Use vitest's expect." }] },
      ],
    },
  },
);
