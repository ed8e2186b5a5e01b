// The console's entry: which screens there are, and which one is shown.
import {
	access, afterDraw, card, closeDialog, currentRoute, empty, focusHeading, grants, heading, linkTo, may,
	ownNamespaces, redraw, show, watchHealth
} from './kit.js'
import { agentScreen } from './screens/agent.js'
import { agentsScreen } from './screens/agents.js'
import { findScreen } from './screens/find.js'
import { frame } from './screens/frame.js'
import { itemsScreen } from './screens/items.js'
import { namespacesScreen } from './screens/namespaces.js'
import { overviewScreen } from './screens/overview.js'
import { requestsScreen } from './screens/requests.js'
import { sessionScreen } from './screens/session.js'
import { sessionsScreen } from './screens/sessions.js'
import { identify, signInScreen } from './screens/sign-in.js'

/** @type {Section[]} */
const SCREENS = [
	{ name: 'overview', title: 'Overview', right: 'monitor', describe: overviewScreen },
	{ name: 'namespaces', title: 'Namespaces', right: 'monitor', describe: namespacesScreen },
	{ name: 'requests', title: 'Requests', right: 'admin', describe: requestsScreen },
	{ name: 'agents', title: 'Agents', right: 'read', describe: it => (it.params.id ? agentScreen(it) : agentsScreen(it)) },
	{ name: 'sessions', title: 'Sessions', right: 'read', describe: it => (it.params.id ? sessionScreen(it) : sessionsScreen(it)) },
	{ name: 'items', title: 'Items', right: 'read', describe: itemsScreen },
	{ name: 'find', title: 'Search', right: 'read', describe: findScreen }
]

let chosenNs = ''
let lastPlace = ''

/** @param {Section} screen @param {string} ns */
const rightOf = ({ right }, ns) => (right === 'read' ? `read:${ns}` : right)

/** A right for a part of a namespace opens the screen of that part. @param {Section} screen @param {string} ns */
const isAllowed = (screen, ns) =>
	may(rightOf(screen, ns)) ||
	grants().some(it => it.ns === ns && (it.kind.endsWith('own') ? 'sessions' : it.prefix && 'items') === screen.name)

/** A new screen begins at its top, with the focus on its heading. @param {Route} route */
function settleFocus({ screen, ns, params }) {
	const place = [screen, ns, params.id, params.cursor].join(' ')
	const isNew = lastPlace !== place
	const isFirst = !lastPlace
	lastPlace = place
	if (isNew) scrollTo(0, 0)
	if (isNew && !isFirst) afterDraw(focusHeading)
}

function page() {
	if (!access.caller || access.isSigningIn) return signInScreen()
	const route = currentRoute()
	const ns = (route.ns = chosenNs = route.ns || chosenNs || ownNamespaces()[0] || 'default')
	let screen = SCREENS.find(it => it.name === route.screen)
	if (!screen) {
		screen = SCREENS.find(it => isAllowed(it, ns)) ?? SCREENS[0]
		route.screen = screen.name
		history.replaceState(null, '', linkTo(screen.name, { ns: screen.right === 'read' && ns }))
	}
	settleFocus(route)
	if (isAllowed(screen, ns)) return frame(SCREENS, screen, route, screen.describe(route))
	const right = rightOf(screen, ns)
	const refusal = empty(
		`This screen needs the right ${right}`,
		'Sign in with a token that has it. An administrator can create one:',
		`holdfast token create NAME ${right}`
	)
	return frame(SCREENS, screen, route, { main: [heading(screen.title, ''), card('No access', null, refusal)] })
}

addEventListener('hashchange', () => {
	closeDialog()
	redraw()
})
show(page)
await watchHealth()
await identify()
