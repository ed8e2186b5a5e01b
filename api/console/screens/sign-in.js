// Finds out who asks, and asks for a token if that has no rights.
import {
	access, asFailure, askForToken, bodyOf, button, commandLine, errorText, field, get, h, icon, redraw, sentence,
	setToken, submitTo, token
} from '../kit.js'

const isLoopback = /^(localhost|127(\.\d+){3}|\[::1\])$/.test(location.hostname)
const mayAskForToken = location.protocol === 'https:' || isLoopback

export async function identify() {
	try {
		/** @type {Caller} */
		const caller = await bodyOf(await get('v1/whoami'))
		if (token() && caller.warning) askForToken(sentence(caller.warning))
		else if (caller.rights.length === 0) askForToken(token() ? 'This token has no rights.' : '')
		else Object.assign(access, { caller, isSigningIn: false, refusal: '' })
	} catch (error) {
		access.refusal = asFailure(error).message
	}
	redraw()
}

/** @param {Values} values */
function signIn(values) {
	const secret = values.token.trim()
	if (!/^[!-~]+$/.test(secret)) return askForToken('A token has only ASCII characters, and no spaces.')
	access.caller = null
	setToken(secret)
	return identify()
}

const form = () =>
	h(
		'form', { onsubmit: submitTo(signIn) },
		field('Token', { name: 'token', type: 'password', required: true, autofocus: true }),
		h('button.primary', 'Sign in'),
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
