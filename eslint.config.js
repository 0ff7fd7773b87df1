import js from "@eslint/js";
import { defineConfig } from "eslint/config";
import tseslint from "typescript-eslint";

const testModifiers = "/^(only|skip|skipIf|runIf|todo|fails)$/";

export default defineConfig(
  { ignores: ["dist/", "coverage/", ".stryker-tmp/", "traces-out/"] },
  js.configs.recommended,
  { languageOptions: { globals: { console: "readonly", process: "readonly", URL: "readonly" } } },
  {
    files: ["**/*.ts", "**/*.tsx"],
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
