// What surrounds every screen: the navigation, the search field, and the state of the connection.
import {
	access, announceChange, askForToken, button, callout, dialog, dot, focusHeading, fromInput, go, h, health, icon, link,
	linkTo, muted, readCluster, redraw, roughly, shorten, submitTo, togglePause, token, visible
} from '../kit.js'
import { notice } from '../actions/action.js'
import { chooser } from './chooser.js'
import { consoleLink } from './members.js'

const SEARCH = 'Session, task, item, user or request'

addEventListener('keydown', event => {
	const isTyping = /** @type {Element} */ (event.target).closest('input, select, dialog')
	if (event.key !== '/' || isTyping || event.ctrlKey || event.metaKey) return
	event.preventDefault()
	document.getElementById('search')?.focus()
})

function account() {
	const { name, rights = [] } = access.caller ?? {}
	function signIn() {
		Object.assign(access, { isSigningIn: true, refusal: '' })
		redraw()
	}
	function signOut() {
		askForToken('')
		location.reload() // Nothing that the token has read stays in memory.
	}
	return h(
		'div.account',
		h('p', h('b', token() ? name : 'No token'), muted(` · ${shorten(rights.join(', '), 40)}`)),
		token() ? button('Sign out', signOut, 'link') : button('Sign in', signIn, 'link')
	)
}

/** @type {Fn.sidebar} */
function sidebar(screens, current, ns) {
	const entry = (/** @type {Section} */ { name, title, right }) =>
		name !== 'find' &&
		h('a', { href: linkTo(name, { ns: right === 'read' && ns }), 'aria-current': name === current.name && 'page' }, icon(name), title)
	return h(
		'nav.sidebar', { 'aria-label': 'Screens' }, button('Skip to content', focusHeading, 'skip'),
		h('p.brand', icon('anchor'), 'Holdfast'),
		h('div.entries', screens.filter(it => it.right !== 'read').map(entry)),
		chooser(ns, current.right === 'read' && current.name !== 'find' ? current.name : 'agents'),
		h('div.entries', screens.filter(it => it.right === 'read').map(entry)),
		h('p.zone', 'All times are UTC'), account()
	)
}

/** @param {Cluster | undefined} cluster */
function connection(cluster) {
	const { state, isPaused } = health
	const live = cluster ? `Live from ${cluster.name}` : 'Live'
	const [tone, text] = { live: ['good', live], stale: ['bad', 'May be out of date'], gone: ['bad', 'No connection'] }[state]
	announceChange('connection', state === 'live' ? 'The page is up to date again' : text)
	return h(
		'button.connection', { type: 'button', onclick: togglePause },
		isPaused ? dot('warn', 'Paused') : dot(tone, text), icon(isPaused ? 'play' : 'pause'),
		h('span.unseen', isPaused ? 'Resume updates' : 'Pause updates')
	)
}

/** The overview explains a missing leader itself. @type {Fn.outage} */
function outage(cluster, screen) {
	const node = cluster?.name ?? 'This node'
	const others = cluster?.members.filter(it => it.name !== cluster.name).map(consoleLink)
	if (health.state === 'gone') {
		const age = roughly(Date.now() - health.heardAt)
		const hint = location.protocol === 'https:' && ' If the node has a new certificate, reload the page to accept it.'
		const tools = h(
			'div.tools', button('Reload', () => location.reload()), others
		)
		return callout('bad', `${node} is not responding`, h('p', `The contents are ${age} old. The other members may be working.`, hint), tools)
	}
	if (health.state === 'live' || screen.name === 'overview') return null
	const title = health.causes.includes('no-leader') ? `${node} has no leader` : `${node} is not ready (${health.causes.join(', ')})`
	return callout('warn', title, h('p', 'This page shows its own copy of the data, and actions are disabled.'), h('div.tools', others))
}

/** @type {Fn.frame} */
export function frame(screens, screen, { ns, params }, { main, panel }) {
	const cluster = readCluster()?.data
	const isInNamespace = screen.right === 'read'
	const title = visible([params.id, screen.title, isInNamespace && ns, 'Holdfast'].filter(Boolean).join(' · '))
	if (document.title !== title) document.title = title
	const search = h(
		'form.search',
		{ role: 'search', onsubmit: submitTo(({ q }) => q.trim() && go(linkTo('find', { ns, q: fromInput(q) }))) },
		icon('search'),
		h('input', { key: location.hash, id: 'search', name: 'q', placeholder: SEARCH, 'aria-label': `Look up by id: ${SEARCH}` }),
		h('kbd', { 'aria-hidden': 'true' }, '/')
	)
	const trail = h(
		'p.trail', isInNamespace && h('span', ns),
		params.id && h('span', link(screen.name, { ns }, screen.title)),
		h('b', params.id ?? screen.title)
	)
	return h(
		'div.frame', { key: 'frame' }, sidebar(screens, screen, ns),
		h('header.bar', trail, search, connection(cluster)),
		h(
			'div.contents',
			h('main', outage(cluster, screen), h('div.screen', { key: `${screen.name} ${ns} ${params.id}` }, main), notice()),
			panel
		),
		dialog()
	)
}
