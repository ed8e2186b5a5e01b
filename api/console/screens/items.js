// The keys of a namespace by prefix, and one value.
import {
	MAX_SHOWN_BYTES, ago, asFailure, button, bytes, command, commandLine, connected, download, empty, errorText,
	exact, expiry, facts, filter, filters, get, grants, h, heading, json, keep, linkWith, list, loaded, may, number, panel,
	pathIn, readIn, readWith, redraw, section, spelled
} from '../kit.js'
import { deleteItemButton } from '../actions/data.js'

/** @param {Item} item */
const isJson = item => item.content_type === 'application/json'

/** @type {Fn.readItem} */
export function readItem(ns, key) {
	const reading = readIn(ns, 'items', { prefix: key, limit: 1 })
	return { reading, item: reading.data?.items.find(it => it.key === key) }
}

/** @param {string} path @param {Item} item */
function downloadButton(path, item) {
	const state = keep(`download ${path}`, () => ({ error: '' }))
	async function save() {
		try {
			download(item.key.split('/').pop() || 'item', await connected((await get(path)).arrayBuffer()))
			state.error = ''
		} catch (error) {
			state.error = asFailure(error).message
		}
		redraw()
	}
	return [button(`Download ${bytes(item.size_bytes)}`, save), state.error && errorText(state.error)]
}

/** @param {string} ns @param {Item} item */
function value(ns, item) {
	const path = pathIn(ns, 'items', item.key)
	if (!isJson(item) || item.size_bytes > MAX_SHOWN_BYTES) return downloadButton(path, item)
	const reading = readWith(path, async () => {
		const response = await get(path)
		return [await connected(response.text()), response]
	})
	return loaded(reading, text => json(item.key, text))
}

/** @param {string} ns @param {string} key */
function itemPanel(ns, key) {
	const { reading, item } = readItem(ns, key)
	const body = (/** @type {Item} */ item) => [
		h(
			'section',
			facts([
				['Size', bytes(item.size_bytes)],
				['Type', isJson(item) ? 'JSON' : 'Binary'],
				['Revision', number(item.revision)],
				['User', item.user_id && exact(item.user_id)],
				['Updated', ago(item.updated_at)],
				['Expires', expiry(item)]
			]),
			deleteItemButton(ns, item)
		),
		section('Value', value(ns, item)),
		section('On the command line', commandLine(command(ns, 'get', [key])))
	]
	const absent = h('section', 'This item does not exist.')
	return panel('key', exact(key), null, loaded(reading, () => (item ? body(item) : absent)))
}

/** @param {Route} route */
export function itemsScreen({ ns, params }) {
	const { key, cursor, prefix = may(`read:${ns}`) ? '' : grants().find(it => it.ns === ns && it.prefix)?.prefix } = params
	const [spelling, others] = spelled('prefix', it => readItem(ns, it).reading, prefix)
	const reading = readIn(ns, 'items', { prefix: spelling, cursor })
	const main = [
		heading('Items', ''),
		filters(filter('Key begins with', 'prefix', prefix)), others,
		list('By key', reading, {
			id: it => it.key,
			selected: key,
			columns: [
				['Key', it => h('a', { href: linkWith({ key: it.key }) }, h('code', exact(it.key)))],
				['Size', it => bytes(it.size_bytes), 'number'],
				['Updated', it => ago(it.updated_at), 'number'],
				['Expires', expiry, 'number']
			],
			none: empty(
				prefix ? 'No key begins with that' : `${ns} has no items yet`,
				'To store one:', command(ns, 'put', [`${prefix ?? ''}greeting`, '"hello"'])
			)
		})
	]
	return { main, panel: key && itemPanel(ns, key) }
}
