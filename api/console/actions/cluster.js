// The actions of an administrator: changing quotas, and draining a member.
import { Failure, bytes, command, field, h, muted, number, pathIn, sentence, write } from '../kit.js'
import { actionButton, confirmAction } from './action.js'

const UNITS = 'KMGT'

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

/** A size as the command line takes it, without rounding. @param {number} n */
function sizeText(n) {
	const power = [4, 3, 2, 1].find(it => n > 0 && n % 1024 ** it === 0)
	return power ? n / 1024 ** power + UNITS[power - 1] : String(n)
}

/** @param {string} text Digits and an optional unit. */
const amountOf = text => parseInt(text) * 1024 ** (UNITS.indexOf(text.slice(-1).toUpperCase()) + 1)

/** @param {Namespace} namespace */
function confirmQuotas(namespace) {
	const { name: ns } = namespace
	const quotas = quotasOf(namespace)
	const before = Object.fromEntries(
		quotas.map(({ name, limit, format }) => [name, limit == null ? '' : format === bytes ? sizeText(limit) : String(limit)])
	)
	const changes = (/** @type {Values} */ values) => Object.entries(values).filter(([name, it]) => it !== before[name])
	confirmAction({
		title: `Change the quotas of ${ns}`,
		ns,
		text: 'Once a quota is reached, writes that add data are rejected. Enter sizes like 512K, 64M or 10G.',
		fields: quotas.map(({ name, label, used, format }) =>
			field([label, used !== undefined && muted(` · ${format(used)} in use`)], {
				name,
				value: before[name],
				placeholder: 'No limit',
				pattern: format === bytes ? '\\d{1,15}[KMGTkmgt]?' : '\\d{1,15}'
			})
		),
		values: before,
		verb: 'Change quotas',
		command(values) {
			const flags = changes(values).map(([name, it]) => [name.replaceAll('_', '-'), it.toUpperCase() || 'none'])
			return command(null, 'namespace patch', [ns], Object.fromEntries(flags))
		},
		async run(values) {
			const limits = changes(values).map(([name, it]) => [name, it ? amountOf(it) : null])
			if (limits.length === 0) throw new Failure(400, { detail: 'Change a quota first' })
			await write('PATCH', pathIn(ns), { quotas: Object.fromEntries(limits) })
			return `The quotas of ${ns} are changed.`
		}
	})
}

/** @param {Namespace} namespace @param {string} label */
export const quotaButton = (namespace, label, style = '') =>
	actionButton(label, { right: 'admin', style, name: `${label} of ${namespace.name}`.replace('…', '') }, () => confirmQuotas(namespace))

/** @param {Member} member @param {Cluster} cluster */
export function drainButton({ name, drained }, { members }) {
	const others = members.filter(it => it.name !== name && it.role === 'voter' && it.healthy && !it.drained)
	const verb = drained ? 'Undo drain' : 'Drain'
	const open = () =>
		confirmAction({
			title: drained ? `Let ${name} lead again` : `Drain ${name}`,
			ns: null,
			text: [
				h(
					'p', drained
						? `${name} can be elected again.`
						: `${name} does not lead until you undo this or restart it. It keeps its vote and serves clients.`
				),
				h('p', 'Other voters that can lead: ', h('b', others.map(it => it.name).join(', ') || 'none'), '.')
			],
			verb,
			command: () => command(null, 'drain', [name], { undo: drained }),
			async run() {
				const { done, detail } = await write('PATCH', `v1/cluster/members/${encodeURIComponent(name)}`, { drained: !drained })
				return done ? `${name} ${drained ? 'can lead again' : 'is drained'}.` : sentence(detail ?? 'The change is in progress')
			}
		})
	return actionButton(`${verb}…`, { right: 'admin', name: `${verb} ${name}` }, open)
}
