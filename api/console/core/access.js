// The token, and what its rights allow. The node decides; the console only avoids offering what would be refused.
import { redraw } from './view.js'

const STORAGE_KEY = 'holdfast-token'

export const access = {
	/** @type {Caller | null} Null until the node has said who asks. */
	caller: null,
	isSigningIn: false,
	needsTls: false,
	refusal: ''
}

export const token = () => sessionStorage.getItem(STORAGE_KEY)

/** @param {string | null} secret */
export function setToken(secret) {
	if (secret) sessionStorage.setItem(STORAGE_KEY, secret)
	else sessionStorage.removeItem(STORAGE_KEY)
}

/** @type {Fn.askForToken} */
export function askForToken(refusal, needsTls = false) {
	setToken(null)
	Object.assign(access, { caller: null, isSigningIn: true, needsTls, refusal })
	redraw()
}

/** The rights with their namespaces, and the prefixes of those that cover only some items. */
export const grants = () =>
	(access.caller?.rights ?? []).map(right => {
		const [, kind, ns, prefix] = /^([^:]*)(?::([^/]*)(?:\/items\/(.*))?)?$/s.exec(right) ?? []
		return { kind, ns: /** @type {string | undefined} */ (ns), prefix: /** @type {string | undefined} */ (prefix) }
	})

/** @type {Fn.may} */
export function may(right, key) {
	const [kind, ns] = right.split(':')
	return grants().some(
		it =>
			it.kind === 'admin' ||
			((it.kind === kind || (it.kind === 'write' && kind === 'read')) &&
				(!it.ns || it.ns === ns) &&
				(it.prefix === undefined || key?.startsWith(it.prefix)))
	)
}

export const ownNamespaces = () => [...new Set(grants().flatMap(it => it.ns ?? []))]
