// ESLint's rules for `./dev lint --new`. This is CommonJS because only `require` searches NODE_PATH,
// which tools/dev/lint.sh points at the packages in build/lint/js.
const js = require('@eslint/js');
const globals = require('globals');

module.exports = [
  js.configs.recommended,
  {ignores: ['tests/**'], languageOptions: {globals: globals.browser}},
  {files: ['tests/**'], languageOptions: {sourceType: 'commonjs', globals: globals.node}},
];
