// Finds out who asks, and asks for a token if that has no rights.
import {
	Failure, access, asFailure, askForToken, bodyOf, button, commandLine, errorText, field, get, h, icon, redraw,
	refreshers, send, sentence, setToken, submitTo, token
} from '../kit.js'

const isLoopback = /^(localhost|127(\.\d+){3}|\[::1\])$/.test(location.hostname)
const mayAskForToken = location.protocol === 'https:' || isLoopback

let isChecking = false

/** @param {Caller} caller */
function admit(caller) {
	if (token() && caller.warning) askForToken(sentence(caller.warning))
	else if (caller.rights.length === 0) askForToken(token() ? 'This token has no rights.' : '')
	else Object.assign(access, { caller, isSigningIn: false, refusal: '' })
}

export async function identify() {
	isChecking = true
	redraw()
	try {
		admit(await bodyOf(await get('v1/whoami')))
	} catch (error) {
		access.refusal = asFailure(error).message
	}
	isChecking = false
	redraw()
}

// Rights can change while the page is open. The screens report a node that fails, and a 401 ends the sign-in by itself.
refreshers.add(async () => {
	const known = access.caller
	if (!known) return
	const answer = await send('v1/whoami').then(bodyOf).catch(asFailure)
	if (answer instanceof Failure || access.caller !== known || access.isSigningIn) return
	admit(answer)
	redraw()
})

/** @param {Values} values */
function signIn(values) {
	const secret = values.token.trim()
	if (isChecking) return
	if (!/^[!-~]+$/.test(secret)) return askForToken('A token has only ASCII characters, and no spaces.')
	Object.assign(access, { caller: null, refusal: '' })
	setToken(secret)
	return identify()
}

const form = () =>
	h(
		'form', { onsubmit: submitTo(signIn) },
		field('Token', { name: 'token', type: 'password', required: true, autofocus: true }),
		h('button.primary', { 'aria-disabled': isChecking && 'true' }, isChecking ? 'Signing in…' : 'Sign in'),
		h('p.muted', 'The token is kept until you close this tab. To create one, run this on a member:'),
		commandLine('sudo holdfast -e /var/lib/holdfast token create oncall admin')
	)

const linkToTls = () => [
	h('p', 'This connection is not encrypted, so others could read a token.'),
	h('a.button.primary', { href: location.href.replace(/^http:/, 'https:') }, 'Open this page with https://')
]

export function signInScreen() {
	const { isSigningIn, needsTls, refusal, caller } = access
	return h(
		'main.sign-in', h('p.brand', icon('anchor'), 'Holdfast'),
		h('h1', isSigningIn ? 'Sign in' : refusal ? 'The console cannot start' : 'Connecting…'),
		refusal && errorText(refusal),
		isSigningIn ? (mayAskForToken && !needsTls ? form() : linkToTls()) : refusal && button('Reload', () => location.reload()),
		caller && button('Continue without a token', identify, 'link')
	)
}
