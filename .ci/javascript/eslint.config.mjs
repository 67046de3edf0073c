import js from "@eslint/js";

export default [
  js.configs.recommended,
  {
    files: ["**/*.js"],
    languageOptions: {sourceType: "script"},
    rules: {
      // A page's scripts are concatenated and share their top-level names, but ESLint sees one file at a time.
      "no-undef": "off",
      "no-unused-vars": ["error", {vars: "local"}],
      "eqeqeq": "error",
      "no-var": "error",
      "prefer-const": ["error", {destructuring: "all"}],
    },
  },
];
