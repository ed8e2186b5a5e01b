#!/usr/bin/env node
// Check the links of the manual, without using the network. Prints one line for each problem.
//
// usage: tools/check-links.mjs [SOURCE_DIR]
//
// - A local link or image in a Markdown file must lead to a file, and its anchor to a heading or an <a id>.
// - So must a reference like "docs/api.md#limits" in any other file, such as a message or an alert.
// - Each <a id> must be the target of such a link or reference.
// - Each page in docs/ must be reachable from README.md.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { fileURLToPath } from 'node:url';

import Slugger from 'github-slugger';
import MarkdownIt from 'markdown-it';

const FOLDERS = ['api', 'base', 'clients', 'daemon', 'deploy', 'docs', 'examples', 'raft', 'storage', 'tests', 'tools'];
const GENERATED = /^(node_modules|dist|build|__pycache__|\..*)$/;
const EXTERNAL = /^([a-z][a-z0-9+.-]*:|\/\/)/i;
const REFERENCE = /(?<![\w/.-])(?:\/usr\/share\/doc\/holdfast\/)?(docs\/[\w/-]+\.md(?:#[\w-]+)?)/g;

const markdown = new MarkdownIt({ html: true });

/**
 * @param {string} folder
 * @returns {string[]}
 */
function filesIn(folder) {
    return readdirSync(folder, { withFileTypes: true })
        .filter((entry) => !GENERATED.test(entry.name))
        .flatMap((entry) => {
            const path = join(folder, entry.name);
            if (entry.isDirectory()) return folder !== '.' || FOLDERS.includes(path) ? filesIn(path) : [];
            return entry.isFile() ? [path] : [];
        });
}

/**
 * @typedef {{ line: number, target: string }} Link
 * @param {string} file
 * @returns {{ anchors: Set<string>, unused: Set<string>, links: Link[] }}
 */
function readPage(file) {
    const slugger = new Slugger();
    const anchors = new Set();
    const unused = new Set(); // The ids of <a> tags. follow() removes those that a link uses.
    const links = [];
    const blocks = markdown.parse(readFileSync(file, 'utf8').replace(/^\uFEFF/, ''), {});
    let line = 1;

    for (const [i, block] of blocks.entries()) {
        const tokens = block.children ?? [block];
        line = block.map ? block.map[0] + 1 : line; // Table cells have no line number: use the row's.
        if (blocks[i - 1]?.type === 'heading_open') {
            const words = tokens.filter((token) => token.type === 'text' || token.type === 'code_inline');
            anchors.add(slugger.slug(words.map((token) => token.content).join('')));
        }
        for (const token of tokens) {
            const target = token.attrGet('href') ?? token.attrGet('src');
            if (target !== null) links.push({ line, target: markdown.normalizeLinkText(target) });
            if (token.type === 'softbreak') line++;
            if (token.type.startsWith('html_')) {
                for (const [, id] of token.content.matchAll(/<a (?:id|name)="([^"]+)"/g)) {
                    anchors.add(id);
                    unused.add(id);
                }
            }
        }
    }
    return { anchors, unused, links: links.filter((link) => !EXTERNAL.test(link.target)) };
}

/**
 * @param {string} file
 * @returns {Link[]}
 */
function readReferences(file) {
    return readFileSync(file, 'latin1')
        .split('\n')
        .flatMap((text, i) => [...text.matchAll(REFERENCE)].map(([, target]) => ({ line: i + 1, target })));
}

/**
 * Finds the folder that a reference is relative to: the nearest folder above `file` in which `target` exists, or
 * else the top of the tree.
 * @param {string} file
 * @param {string} target
 * @returns {string}
 */
function originOf(file, target) {
    let folder = dirname(file);
    while (folder !== '.' && !existsSync(join(folder, target.split('#')[0]))) folder = dirname(folder);
    return folder;
}

process.chdir(process.argv[2] ?? fileURLToPath(new URL('..', import.meta.url)));
const files = filesIn('.');
const pages = new Map(files.filter((file) => file.endsWith('.md')).map((file) => [file, readPage(file)]));
const problems = [];

/**
 * @param {string} file
 * @param {string} folder The folder that the link is relative to.
 * @param {Link} link
 * @returns {string} The file that the link points to.
 */
function follow(file, folder, { line, target }) {
    const [path, anchor] = target.split('#');
    const to = path === '' ? file : normalize(join(folder, path));

    if (to.startsWith('..') || !existsSync(to)) {
        problems.push(`${file}:${line}: ${target}: no such file`);
    } else if (anchor !== undefined && pages.get(to)?.anchors.has(anchor) === false) {
        problems.push(`${file}:${line}: ${target}: no such anchor`);
    }
    pages.get(to)?.unused.delete(anchor);
    return to;
}

const linked = new Map([...pages].map(([file, page]) => [file, page.links.map((link) => follow(file, dirname(file), link))]));
for (const file of files.filter((file) => !pages.has(file))) {
    for (const link of readReferences(file)) follow(file, originOf(file, link.target), link);
}

for (const [file, page] of pages) {
    for (const id of page.unused) problems.push(`${file}: no link leads to <a id="${id}">`);
}

const reachable = new Set(['README.md']);
for (const file of reachable) linked.get(file)?.forEach((to) => reachable.add(to));
for (const file of pages.keys()) {
    if (file.startsWith('docs/') && !reachable.has(file)) problems.push(`${file}: no link from README.md leads here`);
}

problems.forEach((problem) => console.error(problem));
process.exitCode = problems.length > 0 ? 1 : 0;
