// Draining a member, and undoing that.
import { command, getBody, h, isSilent, sentence, write } from '../kit.js'
import { actionButton, confirmAction } from './action.js'

/** @param {Member} member @param {Cluster} cluster */
function effectOfDrain(member, cluster) {
	const { name } = member
	const others = cluster.members.filter(it => it.name !== name && it.role === 'voter' && it.healthy && !it.drained)
	return [
		name === cluster.leader && `${name} hands over its leadership now.`,
		`Until you undo this or restart it, ${name} leads only if no other voter can. It keeps its vote${isSilent(member, cluster) ? '' : ' and serves clients'}.`,
		others.length > 0
			? ['Other voters that can lead: ', h('b', others.map(it => it.name).join(', ')), '.']
			: h('b', 'No other voter can lead at the moment, so the cluster will refuse this.')
	]
}

/** @param {Member} shown @param {Cluster} cluster */
export function drainButton(shown, cluster) {
	const { name, drained } = shown
	const verb = drained ? 'Undo drain' : 'Drain'
	/** @type {Describe<Cluster>} */
	function describe(cluster) {
		const member = cluster.members.find(it => it.name === name) ?? shown
		const text = [
			isSilent(member, cluster) && h('b', `${name} is unreachable at the moment.`),
			...(drained ? [`While it is healthy, ${name} can lead like any other voter.`] : effectOfDrain(member, cluster))
		]
		return {
			title: drained ? `Let ${name} lead again` : `Drain ${name}`,
			ns: null,
			text,
			basis: text,
			verb,
			command: command(null, 'drain', [name], { undo: drained }),
			async run() {
				const { done, detail } = await write('PATCH', `v1/cluster/members/${encodeURIComponent(name)}`, { drained: !drained })
				return done ? `${name} is ${drained ? 'no longer ' : ''}drained.` : sentence(detail ?? 'The change is in progress')
			}
		}
	}
	return actionButton(`${verb}…`, { right: 'admin', name: `${verb} ${name}` }, () => confirmAction(cluster, () => getBody('v1/cluster'), describe))
}
