// Deleting a session or an item. If-Match spares one that has changed since it was shown.
import { command, count, pathIn, write } from '../kit.js'
import { actionButton, confirmAction } from './action.js'

/** @param {string} ns @param {Session} session */
export const deleteSessionButton = (ns, { id, revision, event_count }) =>
	actionButton('Delete…', { right: `write:${ns}` }, () =>
		confirmAction({
			title: `Delete the session ${id}`,
			ns,
			text: `Its state and its ${count(event_count, 'event')} are deleted. Its id cannot be reused for a day.`,
			typed: id,
			verb: 'Delete session',
			command: () => command(ns, 'session delete', [id], { 'if-match': revision }),
			async run() {
				await write('DELETE', pathIn(ns, 'sessions', id), undefined, revision)
				return `${id} is deleted.`
			}
		})
	)

/** @param {string} ns @param {Item} item */
export const deleteItemButton = (ns, { key, revision }) =>
	actionButton('Delete…', { right: `write:${ns}`, key }, () =>
		confirmAction({
			title: `Delete the item ${key}`,
			ns,
			text: 'This cannot be undone. If the item has changed in the meantime, it is not deleted.',
			typed: key,
			verb: 'Delete item',
			command: () => command(ns, 'delete', [key], { 'if-match': revision }),
			async run() {
				await write('DELETE', pathIn(ns, 'items', key), undefined, revision)
				return `${key} is deleted.`
			}
		})
	)
