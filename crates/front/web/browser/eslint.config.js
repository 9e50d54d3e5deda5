// Used by `javascript` in .ci/parts.sh, from the root of the repository.
'use strict';

const js = require('@eslint/js');
const globals = require('globals');

module.exports = [
  js.configs.recommended,
  { rules: { eqeqeq: 'error', 'prefer-const': 'error', 'no-var': 'error' } },
  { files: ['**/assets/*.js'], languageOptions: { sourceType: 'script', globals: globals.browser } },
  // The tests pass functions to the browser.
  { files: ['**/browser/*.js'], languageOptions: { sourceType: 'commonjs', globals: { ...globals.node, ...globals.browser } } },
];
