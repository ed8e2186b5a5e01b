// JSON that a client has written, as indented text or as a download.
import { download, h } from '../core/dom.js'
import { bytes } from '../core/format.js'
import { indent } from '../core/json.js'
import { button } from './widgets.js'

export const MAX_SHOWN_BYTES = 64 * 1024
/** Colours take an element for each name and literal, so only short values get them. */
const MAX_COLOURED_PIECES = 150

/** @param {string} text */
export const isTooLarge = text => text.length > MAX_SHOWN_BYTES / 3 && new Blob([text]).size > MAX_SHOWN_BYTES

/** @type {Fn.json} */
export function json(name, text) {
	if (isTooLarge(text)) return button(`Download ${bytes(new Blob([text]).size)}`, () => download(`${name}.json`, text))
	const pieces = indent(text)
	if (pieces.length > MAX_COLOURED_PIECES) return h('pre.json', pieces.map(it => it.text).join(''))
	return h(
		'pre.json',
		pieces.map(it => (it.kind ? h('span', { class: it.kind }, it.text) : it.text))
	)
}
