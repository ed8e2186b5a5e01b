// Numbers, sizes and times as people read them. All times are UTC.

/** @param {number} n */
export const number = n => (n < 10 ? String(+n.toFixed(1)) : Math.round(n).toLocaleString('en').replaceAll(',', '\u202f'))

/** @param {number} n @param {string} one */
export const count = (n, one, many = `${one}s`) => `${number(n)} ${n === 1 ? one : many}`

/** @param {number[]} values */
export const sum = values => values.reduce((a, b) => a + b, 0)

/** @param {number} fraction */
export const percent = fraction => `${Math.floor(fraction * 100)}\u00a0%`

/** @param {number} n */
export function bytes(n) {
	const power = Math.min(4, Math.floor(Math.log2(n || 1) / 10))
	const value = n / 1024 ** power
	return `${+value.toFixed(value < 100 ? 1 : 0)}\u00a0${['B', 'KiB', 'MiB', 'GiB', 'TiB'][power]}`
}

/** @param {number} ms */
export function duration(ms) {
	const s = Math.max(0, ms) / 1000
	if (s < 1) return `${number(s * 1000)}\u00a0ms`
	if (s < 90) return `${number(s)}\u00a0s`
	if (s < 90 * 60) return `${Math.round(s / 60)}\u00a0min`
	return s < 48 * 3600 ? `${Math.round(s / 3600)}\u00a0h` : `${number(Math.round(s / 86400))}\u00a0days`
}

/** @param {number} ms */
export const roughly = ms => duration(Math.max(1, Math.round(ms / 1000)) * 1000)
/** @param {string} time */
export const since = time => roughly(Date.now() - Date.parse(time))
/** @param {string} time */
export const ago = time => `${since(time)} ago`
/** @param {string} time */
export const until = time => roughly(Date.parse(time) - Date.now())
/** @param {Item | Session} row */
export const expiry = row => (row.expires_at ? `in ${until(row.expires_at)}` : 'never')
/** @type {Fn.isAhead} */
export const isAhead = time => Date.parse(time ?? '') > Date.now()
/** @param {string | null} from @param {string | null} to */
export const between = (from, to) => duration(Date.parse(to ?? '') - Date.parse(from ?? '') || 0)

/** @type {Fn.clock} */
export function clock(time) {
	const isToday = time.startsWith(new Date().toISOString().slice(0, 10))
	return time.slice(isToday ? 11 : 0, 19).replace('T', ' ')
}

/** @param {string} text */
export const sentence = text => text.replace(/^[a-z](?=[a-z]* )/, it => it.toUpperCase()).replace(/\.?$/, '.')

/** @param {string} text @param {number} length */
export const shorten = (text, length) => (text.length > length ? `${text.slice(0, length).replace(/\p{Cs}$/u, '')}…` : text)

/** @param {string} text */
export const oneLine = text => text.trim().replace(/\s+/g, ' ')

/** @param {string} word */
export const capital = word => word.charAt(0).toUpperCase() + word.slice(1)
