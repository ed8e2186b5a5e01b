// A namespace's quotas, and the dialog that changes them.
import { Failure, bytes, callout, command, field, muted, number, pathIn, write } from '../kit.js'
import { actionButton, confirmAction } from './action.js'

const UNITS = ['', 'K', 'M', 'G', 'T', 'P']
/** The grammar of base/text/quantity.c, in capitals and without spaces. */
const AMOUNT = /^(\d+\.?\d*(?:E[+-]?\d+)?)((?:([KMGTP])I?)?B?)$/

/** @param {Namespace} namespace */
export function quotasOf({ quotas, stats }) {
	const unfinished = stats && stats.tasks.queued + stats.tasks.running
	return [
		{ name: 'max_bytes', label: 'Size', limit: quotas.max_bytes, used: stats?.bytes, format: bytes },
		{ name: 'max_tasks', label: 'Unfinished tasks', limit: quotas.max_tasks, used: unfinished, format: number },
		{ name: 'writes_per_s', label: 'Writes per second', limit: quotas.writes_per_s, used: undefined, format: number },
		{ name: 'max_answer_bytes', label: 'Stored responses', limit: quotas.max_answer_bytes, used: stats?.answer_bytes, format: bytes }
	].map(it => ({ ...it, fraction: it.limit == null || it.used === undefined ? null : it.limit ? it.used / it.limit : 1 }))
}

/** A limit as the command line takes it, without rounding. @param {number} n @param {boolean} isSize */
function textOf(n, isSize) {
	const power = isSize && n > 0 ? UNITS.findLastIndex((_, i) => n % 1024 ** i === 0) : 0
	return n / 1024 ** power + UNITS[power]
}

/** Null for no limit, and NaN if the text is invalid. @param {string} text @param {boolean} isSize */
function limitOf(text, isSize) {
	const compact = text.replace(/\s/g, '').toUpperCase()
	if (compact === '' || compact === 'NONE') return null
	const [, digits, unit, prefix = ''] = AMOUNT.exec(compact) ?? []
	const limit = isSize ? Math.round(Number(digits) * 1024 ** UNITS.indexOf(prefix)) : unit ? NaN : Number(digits)
	return Number.isInteger(limit) && limit > 0 && limit < 2 ** 63 ? limit : NaN
}

/** @param {Namespace} namespace */
function confirmQuotas(namespace) {
	const { name: ns } = namespace
	const quotas = quotasOf(namespace).map(it => ({ ...it, isSize: it.format === bytes }))
	const before = Object.fromEntries(quotas.map(({ name, limit, isSize }) => [name, limit == null ? '' : textOf(limit, isSize)]))
	const fields = quotas.map(({ name, label, used, format }) =>
		field([label, used !== undefined && muted(` · ${format(used)} in use`)], { name, value: before[name], placeholder: 'No limit' })
	)

	/** @type {(values: Values) => Confirmation} */
	function describe(values) {
		const changes = quotas.filter(it => values[it.name] !== before[it.name]).map(it => ({ ...it, limit: limitOf(values[it.name], it.isSize) }))
		const invalid = changes.find(it => Number.isNaN(it.limit))
		const exceeded = changes.flatMap(({ label, limit, used = 0, format }) =>
			limit && limit <= used ? `${label}: the limit is ${format(limit)}, with ${format(used)} in use. ` : []
		)
		const flags = changes.map(({ name, limit, isSize }) => [
			name.replaceAll('_', '-'), limit === null ? 'none' : limit ? textOf(limit, isSize) : values[name]
		])
		return {
			title: `Change the quotas of ${ns}`,
			ns,
			text: ['Once a quota is reached, writes that add data are rejected. Enter sizes like 512K, 1.5G or 10 GiB.'],
			fields: [fields, exceeded.length > 0 && callout('warn', 'Writes will be rejected at once', exceeded)],
			typed: exceeded.length > 0 ? ns : undefined,
			verb: 'Change quotas',
			command: command(null, 'namespace patch', [ns], Object.fromEntries(flags)),
			async run() {
				if (invalid) throw new Failure(400, { detail: `${invalid.label} must be ${invalid.isSize ? 'a size like 512K, 1.5G or 10 GiB' : 'a whole number above 0'}` })
				if (changes.length === 0) throw new Failure(400, { detail: 'Change a quota first' })
				await write('PATCH', pathIn(ns), { quotas: Object.fromEntries(changes.map(it => [it.name, it.limit])) })
				return `The quotas of ${ns} are changed.`
			}
		}
	}

	confirmAction(describe, before)
}

/** @param {Namespace} namespace @param {string} label */
export const quotaButton = (namespace, label, style = '') =>
	actionButton(label, { right: 'admin', style, name: `${label} of ${namespace.name}`.replace('…', '') }, () => confirmQuotas(namespace))
