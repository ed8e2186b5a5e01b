// Actions on many tasks of an agent. They go in steps, and spare what has changed since the number was shown.
import { asFailure, command, count, h, number, pathIn, redraw, write } from '../kit.js'
import { actionButton, confirmAction } from './action.js'

const KINDS = {
	retry: { verb: 'Retry', past: 'Retried', member: 'retried', text: 'They start over with all their attempts.' },
	cancel: { verb: 'Cancel', past: 'Cancelled', member: 'cancelled', text: 'They are cancelled immediately. Running tasks continue.' },
	purge: {
		verb: 'Delete',
		past: 'Deleted',
		member: 'purged',
		text: 'Their payloads and results are deleted, and their ids become free. This cannot be undone.'
	}
}

/** @param {string} ns @param {Agent} agent @param {TaskSelection} selection */
function confirmBulk(ns, agent, { kind, status, total, revision, error, isPartial }) {
	const { verb, past, member, text } = KINDS[kind]
	const tasks = (isPartial ? 'at least ' : '') + count(total, `${status === 'queued' ? 'waiting' : status} task`)
	const filter = { status: kind === 'purge' ? status : undefined, error_type: error, max_revision: revision }
	let done = 0
	let hasBegun = false
	let isStopped = false
	/** @type {string | undefined} */
	let cursor

	/** Returns whether another step is needed. */
	async function step() {
		const answer = await write('POST', pathIn(ns, 'agents', agent.id, kind), { ...filter, cursor })
		done += answer[member]
		cursor = answer.next_cursor ?? undefined
		redraw()
		return answer.more
	}

	async function run() {
		hasBegun = true
		isStopped = false
		try {
			while (await step()) if (isStopped) return `Stopped. ${past} ${number(done)} of ${tasks}.`
		} catch (failure) {
			if (done > 0) asFailure(failure).message = `${past} ${count(done, 'task')}. Then a step failed: ${asFailure(failure).message}`
			throw failure
		}
		return `${past} ${count(done, 'task')}.`
	}

	confirmAction({
		title: `${verb} ${tasks} of ${agent.id}`,
		ns,
		text: [
			error !== undefined && h('p', 'Only those ', error ? ['with the error ', h('code', error)] : 'whose error has no type', '.'),
			text
		],
		typed: kind === 'retry' ? undefined : agent.id,
		verb: `${verb} ${tasks}`,
		command: () => command(ns, `agent ${kind}`, [agent.id], { status: filter.status, error, 'max-revision': revision }),
		progress: () =>
			hasBegun && h('label', h('span', `${past} ${number(done)} of ${number(total)}`), h('progress', { max: total, value: done })),
		stop: () => (isStopped = true),
		run
	})
}

/**
 * Nothing if there are no such tasks.
 * @param {string} ns @param {Agent} agent @param {TaskSelection} selection @param {Child} label
 */
export function bulkButton(ns, agent, selection, label, style = '') {
	return selection.total > 0 && actionButton(label, { right: `write:${ns}`, style }, () => confirmBulk(ns, agent, selection))
}
