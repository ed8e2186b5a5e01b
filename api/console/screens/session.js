// One session: its events and drafts while they are written.
import {
	SessionLog, afterDraw, ago, announce, button, bytes, callout, clock, command, count, empty, field, go, h, heading,
	keep, link, linkWith, loaded, may, pathIn, read, readIn, redraw, submitTo, switcher
} from '../kit.js'
import { deleteSessionButton } from '../actions/data.js'
import { draftRows, eventRows, spoken } from '../conversation/rows.js'
import { sessionPanel } from './session-panel.js'
import { sessionBadge, titleOf } from './sessions.js'
import { taskPanel } from './task.js'

const FRAME_REFRESH_MS = 1000

/** The log opens anew for each jump, also to the same place, and when `at` in the URL differs from the log's own. */
const opened = { jumps: 0, at: 0 }

const end = () => document.getElementById('log-end')

function isEndInView() {
	const top = end()?.getBoundingClientRect().top ?? -1
	return top >= 0 && top <= innerHeight + 8
}

/** Returns a function that scrolls the element back to where it is now. @param {Element | null} element */
function mark(element) {
	const topOf = () => element?.getBoundingClientRect().top ?? 0
	const before = topOf()
	return () => element?.checkVisibility() && scrollBy(0, topOf() - before)
}

/** The reader's place survives a change of the layout, even one that hides the log or makes it too short to scroll. @param {string} id @param {string} layout */
function keepPlace(id, layout) {
	/** @type {{ layout: string, scrollY: number, restore: () => unknown }} */
	const place = keep(`place ${id} ${opened.jumps}`, () => ({ layout, scrollY: NaN, restore: () => end()?.scrollIntoView({ block: 'nearest' }) }))
	if (place.layout === layout) return
	place.layout = layout
	if (end()?.checkVisibility() && place.scrollY !== scrollY) {
		const first = [...document.querySelectorAll('.events li')].find(it => it.getBoundingClientRect().bottom > innerHeight / 4)
		place.restore = mark(first && !isEndInView() ? first : end())
	}
	afterDraw(() => {
		place.restore()
		place.scrollY = scrollY
	})
}

/** @type {Fn.openLog} */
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
	opened.jumps++
	go(linkWith({ at }))
	scrollTo(0, 0)
	redraw()
}

/** The URL names the first of the new events. Those in view keep their place. @param {SessionLog} log @param {boolean} isEarlier */
async function showMore(log, isEarlier) {
	const [link, next] = [location.hash, log.events.at(-1)?.seq ?? 0]
	const anchor = document.querySelector(`.events li:${isEarlier ? 'first' : 'last'}-child`)
	await (isEarlier ? log.loadEarlier() : log.loadLater())
	const first = log.events.find(it => isEarlier || it.seq > next)
	if (first && link === location.hash) history.replaceState(null, '', linkWith({ at: (opened.at = first.seq) }))
	afterDraw(mark(anchor))
}

/** @type {Fn.events} */
function events({ ns, params }, { id, first_seq }, readings) {
	const path = pathIn(ns, 'sessions', id, 'events')
	const at = Math.max(0, parseInt(params.at ?? '')) || 0
	if (opened.at !== at) Object.assign(opened, { jumps: opened.jumps + 1, at })
	const log = keep(
		`log ${path} ${opened.jumps}`, () => openLog(path, at, readings), it => it.close()
	)
	const shown = log.events.filter(it => it.seq >= (first_seq ?? 0)) // A trim sends no frame.
	const rows = [eventRows(ns, id, shown, params.view === 'json', log.hasLater), draftRows(log.drafts, shown)]
	const hasEarlier = log.hasEarlier && first_seq !== null && first_seq < (shown[0]?.seq ?? Infinity)
	return [
		loaded({ data: log.isLoaded || undefined, failure: log.failure }, () => [
			hasEarlier &&
				h(
					'div.more',
					button('Show earlier events', () => showMore(log, true), 'link')
				),
			rows.flat().length > 0
				? h('ol.events', rows)
				: !hasEarlier && !log.hasLater && empty('This session has no events', 'To append one:', command(ns, 'session append', [id, '"hello"'])),
			log.hasLater &&
				h(
					'div.more', h('span.muted', 'Later events may change these messages.'), button('Show later events', () => showMore(log, false), 'link'),
					button('Go to the newest', () => jump(''), 'link')
				)
		]),
		h('div', { id: 'log-end' })
	]
}

/** @param {Route} route @param {Problem} problem */
function deletion({ ns, params }, { deleted_at, deleted_by }) {
	const title = `This session was deleted${deleted_at ? ` at ${clock(deleted_at)} UTC` : ''}${deleted_by ? ` by ${deleted_by}` : ''}`
	const more = may('admin') ? link('requests', { kind: 'audit', q: params.id, 'q.deleted_in': ns }, 'See the request') : 'With the admin right you can see who deleted it.'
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
	const tasks = may(`read:${ns}`) ? readIn(ns, 'tasks', { session_id: id, order: 'desc', limit: 20 }) : undefined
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
	const panel = params.task ? taskPanel(ns, params.task) : sessionPanel(ns, session, tasks)
	keepPlace(id, `${view} ${params.task}`)
	return { main, panel }
}
