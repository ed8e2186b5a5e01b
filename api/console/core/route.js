// The URL's fragment holds the screen, its filters and its selection: #/agents?ns=shop&id=support&tab=failed

/** @returns {Route} */
export function currentRoute() {
	const [, screen = '', query] = /^#\/([^?]*)\??(.*)$/.exec(location.hash) ?? []
	const params = Object.fromEntries(new URLSearchParams(query))
	return { screen, ns: params.ns ?? '', params }
}

/** Empty parameters are left out. @param {Params} params */
export function queryOf(params) {
	const query = new URLSearchParams()
	for (const [name, value] of Object.entries(params)) if (value || value === 0) query.set(name, String(value))
	return String(query) && `?${query}`
}

/** @param {string} screen @param {Params} params */
export const linkTo = (screen, params = {}) => `#/${screen}${queryOf(params)}`

/** @type {Fn.linkWith} */
export function linkWith(changes) {
	const { screen, params } = currentRoute()
	const others = Object.entries(params).filter(([name]) => !(name.split('.')[0] in changes && name.includes('.')))
	return linkTo(screen, { ...Object.fromEntries(others), ...changes })
}

/** @param {string} link */
export const go = link => location.assign(link)
