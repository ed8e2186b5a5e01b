// A namespace's quotas, and the dialog that changes them.
import { Failure, bytes, callout, command, field, getNamed, muted, number, pathIn, write } from '../kit.js'
import { actionButton, confirmAction } from './action.js'

const UNITS = ['', 'K', 'M', 'G', 'T', 'P']
/** The grammar of base/text/quantity.c, in capitals. */
const AMOUNT = /^(\d+\.?\d*(?:E[+-]?\d+)?)\s*((?:([KMGTP])I?)?B?)$/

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
	const capitals = text.trim().toUpperCase()
	if (capitals === '' || capitals === 'NONE') return null
	const [, digits, unit, prefix = ''] = AMOUNT.exec(capitals) ?? []
	const limit = isSize ? Math.round(Number(digits) * 1024 ** UNITS.indexOf(prefix)) : unit ? NaN : Number(digits)
	return Number.isInteger(limit) && limit > 0 && limit < 2 ** 63 ? limit : NaN
}

/** @type {Describe<Namespace>} */
function describe(namespace, edits) {
	const { name: ns } = namespace
	const quotas = quotasOf(namespace).map(it => ({ ...it, isSize: it.format === bytes }))
	const fields = quotas.map(({ name, label, limit, used, format, isSize }) =>
		field(
			[label, used !== undefined && muted(` · ${format(used)} in use`), name in edits && muted(` · present limit: ${limit ? format(limit) : 'none'}`)],
			{ name, defaultValue: limit && textOf(limit, isSize), placeholder: 'No limit' }
		)
	)
	const changes = quotas.filter(it => it.name in edits).map(it => ({ ...it, old: it.limit, limit: limitOf(edits[it.name] ?? '', it.isSize) }))
	const invalid = changes.find(it => Number.isNaN(it.limit))
	const exceeded = changes.flatMap(({ label, limit, used = 0, format }) =>
		limit && limit <= used ? `${label}: the limit is ${format(limit)}, with ${format(used)} in use. ` : []
	)
	const flags = changes.map(({ name, limit, isSize }) => [name.replaceAll('_', '-'), limit === null ? 'none' : limit ? textOf(limit, isSize) : edits[name]])
	return {
		title: `Change the quotas of ${ns}`,
		ns,
		text: ['Once a quota is reached, writes that add data are rejected. Enter sizes like 512K, 1.5G or 10 GiB.'],
		basis: [exceeded.length, changes.map(it => it.old)],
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

/** @param {Namespace} namespace @param {string} label */
export function quotaButton(namespace, label, style = '') {
	const open = () => confirmAction(namespace, () => getNamed('v1/namespaces', 'name', namespace.name, { stats: true, order: 'asc' }), describe)
	return actionButton(label, { right: 'admin', style, name: `${label} of ${namespace.name}`.replace('…', '') }, open)
}
