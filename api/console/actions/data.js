// Deleting a session or an item. If-Match spares one that has changed since it was shown.
import { ago, asFailure, bodyOf, bytes, command, count, exact, get, pathIn, write } from '../kit.js'
import { actionButton, confirmAction } from './action.js'

/**
 * After a refusal, the dialog describes the current row, which the next try deletes.
 * @template {{ revision: number }} Row @param {string} path @param {string} name @param {Row} row
 * @param {() => Promise<Row | undefined>} readAgain @param {(row: Row) => Omit<Confirmation, 'run' | 'typed'>} describe
 */
function confirmDeletion(path, name, row, readAgain, describe) {
	async function run() {
		try {
			await write('DELETE', path, undefined, row.revision)
			return `${exact(name)} is deleted.`
		} catch (error) {
			const failure = asFailure(error)
			if (failure.status !== 412) throw failure
			const current = await readAgain()
			if (!current) return `${exact(name)} no longer exists.`
			row = current
			failure.message = 'It has changed since it was shown, so it was not deleted. To delete it as it is now, confirm again.'
			throw failure
		}
	}
	confirmAction(() => ({ ...describe(row), typed: name, run }))
}

/** @param {string} ns @param {Session} session */
export function deleteSessionButton(ns, session) {
	const path = pathIn(ns, 'sessions', session.id)
	const readAgain = async () => bodyOf(await get(path))
	const open = () =>
		confirmDeletion(path, session.id, session, readAgain, ({ id, revision, event_count }) => ({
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
	async function readAgain() {
		/** @type {Page<Item>} */
		const { items } = await bodyOf(await get(pathIn(ns, 'items'), { prefix: key, limit: 1 }))
		return items.find(it => it.key === key)
	}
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
