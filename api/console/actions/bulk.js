// Actions on many tasks of an agent. They go in steps, and spare what has changed since the number was shown.
import { asFailure, command, count, getBody, h, number, pathIn, read, redraw, write } from '../kit.js'
import { actionButton } from './action.js'
import { confirmForAgent } from './agent.js'
import { STORED_OUTCOMES } from './task.js'

const KINDS = {
	retry: { verb: 'Retry', past: 'Retried', member: 'retried', spared: 'had changed' },
	cancel: { verb: 'Cancel', past: 'Cancelled', member: 'cancelled', spared: 'had started or changed' },
	purge: { verb: 'Delete', past: 'Deleted', member: 'purged', spared: 'had changed, or were still needed' }
}

/** @type {Fn.effectOf} */
function effectOf(kind, path) {
	if (kind === 'retry') return ['Each gets all its attempts again. A task with stored steps continues after them, and the others start over.', STORED_OUTCOMES]
	if (kind === 'purge') {
		return [
			'Their payloads, results and steps are deleted, and their ids become free. This cannot be undone.',
			'A task is kept while its parent exists, or while an unfinished task needs its result. Children that were kept only for their parent are deleted with it.'
		]
	}
	/** @type {Reading<Summary>} */
	const { data } = read(`${path}/summary`)
	const suspended = data?.waiting.items.find(it => it.reason === 'suspended')?.count
	return [
		`They are cancelled immediately, including half-finished ones that are suspended${suspended ? ` (${data.waiting.complete ? '' : 'at least '}${number(suspended)} now)` : ''} or between attempts. Completed steps are not undone.`,
		[h('b', 'Their unfinished children are cancelled too, even running ones and those of other agents.'), ' Other running tasks continue.'],
		'A task that waits for one of them gets no result from it.'
	]
}

/** @type {Fn.confirmBulk} */
function confirmBulk(ns, agent, { kind, status, total, revision, error, isPartial }) {
	const { verb, past, member, spared } = KINDS[kind]
	const path = pathIn(ns, 'agents', agent.id)
	const tasks = (isPartial ? 'at least ' : '') + count(total, `${status === 'queued' ? 'waiting' : status} task`)
	const filter = { status: kind === 'purge' ? status : undefined, error_type: error, max_revision: revision }
	let done = 0
	let hasBegun = false
	let isStopped = false
	/** @type {string | undefined} */
	let cursor

	/** Returns whether another step is needed. */
	async function step() {
		const answer = await write('POST', `${path}/${kind}`, { ...filter, cursor })
		done += answer[member]
		cursor = answer.next_cursor ?? undefined
		redraw()
		return answer.more
	}

	/** Between two steps, the node cancels the children of cancelled tasks by itself. No response counts these. @param {Agent} before */
	async function countChildren(before) {
		const { cancelled } = await getBody(path)
		done = Math.max(done, Math.min(total, cancelled - before.cancelled))
	}

	/** @param {Agent} before */
	async function run(before) {
		hasBegun = true
		let hasMore
		try {
			do hasMore = await step()
			while (hasMore && !isStopped)
			if (kind === 'cancel' && done > 0 && done < total) await countChildren(before)
		} catch (failure) {
			if (done > 0) asFailure(failure).message = `${past} ${count(done, 'task')}. Then a request failed: ${asFailure(failure).message}`
			throw failure
		} finally {
			isStopped = false
		}
		if (hasMore) return `Stopped. ${past} ${number(done)} of ${tasks}.`
		return done < total ? `${past} ${number(done)} of ${tasks}. The others ${spared}.` : `${past} ${count(done, 'task')}.`
	}

	confirmForAgent(ns, agent, current => ({
		title: `${verb} ${tasks} of ${agent.id}`,
		ns,
		text: [
			error !== undefined && ['Only those ', error ? ['with the error ', h('code', error)] : 'whose error has no type', '.'],
			...effectOf(kind, path)
		],
		typed: kind === 'retry' ? undefined : agent.id,
		verb: `${verb} ${tasks}`,
		command: command(ns, `agent ${kind}`, [agent.id], { status: filter.status, error, 'max-revision': revision }),
		progress: hasBegun && h('label', h('span', `${past} ${number(done)} of ${number(total)}`), h('progress', { max: total, value: done })),
		stop: () => (isStopped = true),
		run: () => run(current)
	}))
}

/** @type {Fn.bulkButton} */
export function bulkButton(ns, agent, selection, label, style = '') {
	return selection.total > 0 && actionButton(label, { right: `write:${ns}`, style }, () => confirmBulk(ns, agent, selection))
}

/** @type {Fn.bulkLink} */
export function bulkLink(ns, agent, selection) {
	const tasks = selection.total === 1 ? '1 task' : `all ${number(selection.total)}`
	return bulkButton(ns, agent, selection, `${KINDS[selection.kind].verb} ${tasks}…`, 'link')
}
