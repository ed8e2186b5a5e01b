// Draining a member, and undoing that.
import { command, h, sentence, write } from '../kit.js'
import { actionButton, confirmAction } from './action.js'

/** @param {Member} member @param {Cluster} cluster */
function effectOfDrain({ name }, { members, leader }) {
	const others = members.filter(it => it.name !== name && it.role === 'voter' && it.healthy && !it.drained)
	return [
		name === leader && `${name} hands over its leadership now.`,
		`Until you undo this or restart it, ${name} leads only if no other voter can. It keeps its vote and serves clients.`,
		others.length > 0
			? ['Other voters that can lead: ', h('b', others.map(it => it.name).join(', ')), '.']
			: h('b', 'No other voter can lead at the moment, so the cluster will refuse this.')
	]
}

/** @param {Member} member @param {Cluster} cluster */
export function drainButton(member, cluster) {
	const { name, drained } = member
	const verb = drained ? 'Undo drain' : 'Drain'
	/** @type {() => Confirmation} */
	const describe = () => ({
		title: drained ? `Let ${name} lead again` : `Drain ${name}`,
		ns: null,
		text: drained ? [`${name} can lead like any other voter.`] : effectOfDrain(member, cluster),
		verb,
		command: command(null, 'drain', [name], { undo: drained }),
		async run() {
			const { done, detail } = await write('PATCH', `v1/cluster/members/${encodeURIComponent(name)}`, { drained: !drained })
			return done ? `${name} ${drained ? 'can lead again' : 'is drained'}.` : sentence(detail ?? 'The change is in progress')
		}
	})
	return actionButton(`${verb}…`, { right: 'admin', name: `${verb} ${name}` }, () => confirmAction(describe))
}
