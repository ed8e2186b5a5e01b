// Deleting a session or an item. If-Match spares one that has changed since it was shown.
import { ago, bytes, command, count, exact, getBody, getNamed, pathIn, write } from '../kit.js'
import { actionButton, confirmAction } from './action.js'

/** @type {Fn.confirmDeletion} */
const confirmDeletion = (path, name, row, readAgain, describe) =>
	confirmAction(row, readAgain, row => ({
		...describe(row),
		typed: name,
		basis: row.revision,
		run: () => write('DELETE', path, undefined, row.revision).then(() => `${exact(name)} is deleted.`)
	}))

/** @param {string} ns @param {Session} session */
export function deleteSessionButton(ns, session) {
	const path = pathIn(ns, 'sessions', session.id)
	const open = () =>
		confirmDeletion(path, session.id, session, () => getBody(path), ({ id, revision, event_count }) => ({
			title: `Delete the session ${id}`,
			ns,
			text: [
				`Its state and all its events are deleted. It has ${count(event_count, 'event')} so far. This cannot be undone, and its id cannot be reused for a day.`,
				'The items that belong to it are deleted too. Its tasks are neither cancelled nor deleted.'
			],
			verb: 'Delete session',
			command: command(ns, 'session delete', [id], { 'if-match': revision })
		}))
	return actionButton('Delete…', { right: `write:${ns}` }, open)
}

/** @param {string} ns @param {Item} item */
export function deleteItemButton(ns, item) {
	const { key } = item
	const readAgain = () => getNamed(pathIn(ns, 'items'), 'key', key)
	const open = () =>
		confirmDeletion(pathIn(ns, 'items', key), key, item, readAgain, ({ revision, size_bytes, updated_at }) => ({
			title: `Delete the item ${exact(key)}`,
			ns,
			text: [`Its value has ${bytes(size_bytes)}, and was written ${ago(updated_at)}.`, 'This cannot be undone. If the item changes before you confirm, it is not deleted.'],
			verb: 'Delete item',
			command: command(ns, 'delete', [key], { 'if-match': revision })
		}))
	return actionButton('Delete…', { right: `write:${ns}`, key }, open)
}
