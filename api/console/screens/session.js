// One session: its events and drafts while they are written.
import {
	SessionLog, afterDraw, ago, announce, button, bytes, callout, clock, command, count, empty, field, go, h, heading,
	keep, link, linkWith, loaded, may, pathIn, read, readPage, redraw, submitTo, switcher
} from '../kit.js'
import { deleteSessionButton } from '../actions/data.js'
import { draftRows, eventRows, spoken } from '../conversation/rows.js'
import { sessionPanel } from './session-panel.js'
import { sessionBadge, titleOf } from './sessions.js'
import { taskPanel } from './task.js'

const FRAME_REFRESH_MS = 1000

/** Counts the jumps, so that one to the same place opens the log again. */
let jumps = 0

const end = () => document.getElementById('log-end')

function isEndInView() {
	const top = end()?.getBoundingClientRect().top ?? -1
	return top >= 0 && top <= innerHeight + 8
}

/** @param {string} path @param {number} at @param {Reading<unknown>[]} readings Those that frames outdate. */
function openLog(path, at, readings) {
	let timer = 0
	function refresh() {
		timer = 0
		for (const reading of readings) reading.refresh()
	}
	const log = new SessionLog(path, at, {
		isEndInView,
		onFrame(type, event) {
			if (!log.isLoaded || isEndInView()) afterDraw(() => end()?.scrollIntoView({ block: 'nearest' }))
			if (['event', 'task', 'rewind', 'end'].includes(type)) timer ||= setTimeout(refresh, FRAME_REFRESH_MS)
			if (event) announce(spoken(event))
		}
	})
	return log
}

/** @param {string} at Empty for the newest events. */
function jump(at) {
	jumps++
	go(linkWith({ at }))
	scrollTo(0, 0)
	redraw()
}

/** The events that are in view keep their place. @param {SessionLog} log */
async function showEarlier(log) {
	const first = document.querySelector('.events li')
	await log.loadEarlier()
	const topOf = () => first?.getBoundingClientRect().top ?? 0
	const before = topOf()
	afterDraw(() => scrollBy(0, topOf() - before))
}

/** @param {Route} route @param {Session} session @param {Reading<unknown>[]} readings */
function events({ ns, params }, { id, first_seq }, readings) {
	const path = pathIn(ns, 'sessions', id, 'events')
	const at = Math.max(0, parseInt(params.at ?? '')) || 0
	const log = keep(
		`log ${path} ${at} ${jumps}`, () => openLog(path, at, readings), it => it.close()
	)
	const shown = log.events.filter(it => it.seq >= (first_seq ?? 0)) // A trim sends no frame.
	const rows = [eventRows(ns, id, shown, params.view === 'json'), draftRows(log.drafts, shown)]
	const hasEarlier = log.hasEarlier && first_seq !== null && first_seq < (shown[0]?.seq ?? Infinity)
	return [
		loaded({ data: log.isLoaded || undefined, failure: log.failure }, () => [
			hasEarlier &&
				h(
					'div.more',
					button('Show earlier events', () => showEarlier(log), 'link')
				),
			rows.flat().length > 0
				? h('ol.events', rows)
				: empty('This session has no events', 'To append one:', command(ns, 'session append', [id, '"hello"'])),
			log.hasLater &&
				h(
					'div.more', button('Show later events', log.loadLater, 'link'),
					button('Go to the newest', () => jump(''), 'link')
				)
		]),
		h('div', { id: 'log-end' })
	]
}

/** @param {Route} route @param {Problem} problem */
function deletion({ params }, { deleted_at, deleted_by }) {
	const title = `This session was deleted${deleted_at ? ` at ${clock(deleted_at)} UTC` : ''}${deleted_by ? ` by ${deleted_by}` : ''}`
	const more = may('admin') ? link('requests', { kind: 'audit', q: params.id }, 'See the request') : 'With the admin right you can see who deleted it.'
	return callout('warn', title, 'Its id cannot be reused for a day after the deletion. ', more)
}

/** @param {Route} route */
export function sessionScreen(route) {
	const { ns, params } = route
	const { id = '', view } = params
	/** @type {Reading<Session>} */
	const reading = read(pathIn(ns, 'sessions', id))
	const { data: session, failure } = reading
	if (!session) {
		return { main: [heading(id, ''), failure?.status === 410 ? deletion(route, failure.problem) : loaded(reading, () => null)] }
	}
	const tasks = may(`read:${ns}`) ? readPage('tasks', { session_id: id, order: 'desc', limit: 20 }, pathIn(ns)) : undefined
	const main = [
		heading(
			[titleOf(session) || id, ' ', sessionBadge(session)],
			`${titleOf(session) && `${id} · `}${count(session.event_count, 'event')} · ${bytes(session.event_bytes)} · created ${ago(session.created_at)}`,
			h(
				'form.jump', { onsubmit: submitTo(({ at }) => jump(at)) },
				field('Go to event', { name: 'at', type: 'number', min: 1, placeholder: 'Go to #' })
			),
			switcher('segments', 'View', [
				['Conversation', { view: null }, view !== 'json'],
				['JSON', { view: 'json' }, view === 'json']
			]),
			deleteSessionButton(ns, session)
		),
		loaded(reading, () => events(route, session, tasks ? [reading, tasks] : [reading]))
	]
	return { main, panel: params.task ? taskPanel(ns, params.task) : sessionPanel(ns, session, tasks) }
}
