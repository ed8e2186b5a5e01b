// For tools/lint.
import js from '@eslint/js';
import globals from 'globals';
import typescript from 'typescript-eslint';

export default [
    js.configs.recommended,
    ...typescript.configs.recommended,
    { languageOptions: { globals: { ...globals.browser, ...globals.node } } },
    {
        files: ['clients/typescript/test/**', 'tests/console/**', 'tests/interop/**'],
        rules: {
            'no-restricted-syntax': [
                'error',
                {
                    selector:
                        'CallExpression[arguments.length=1]:matches([callee.name=createServer], [callee.property.name=createServer])',
                    message: 'Pass KEEP_IDLE of clients/typescript/test/lib/cluster.js to an HTTP server.',
                },
            ],
        },
    },
];
