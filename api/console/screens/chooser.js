// Chooses the namespace: by prefix from the node, or among those that the token names.
import {
	afterDraw, button, closeDialog, field, go, h, icon, linkTo, loaded, may, openDialog, ownNamespaces, readPage, redraw,
	submitTo, valuesOf
} from '../kit.js'

const MAX_OFFERS = 10

/** @type {Fn.offers} */
function offers(prefix) {
	if (may('monitor')) return readPage('namespaces', { prefix, order: 'asc', limit: MAX_OFFERS })
	return {
		data: {
			items: ownNamespaces()
				.filter(it => it.startsWith(prefix))
				.map(name => ({ name }))
		}
	}
}

/** @param {string} screen */
function open(screen) {
	let prefix = ''
	let isSubmitted = false

	/** @param {Event} event */
	function oninput(event) {
		prefix = valuesOf(event).name.trim().toLowerCase()
		isSubmitted = false
		redraw()
	}

	function submit() {
		isSubmitted = true
		redraw()
	}

	/** A token that cannot list the namespaces may still have rights in the one that is typed. @param {Page<{ name: string }>} page */
	function openFirst({ items }) {
		const name = items[0]?.name ?? (!may('monitor') && prefix)
		isSubmitted = false
		if (!name) return
		closeDialog()
		go(linkTo(screen, { ns: name }))
	}

	const offer = (/** @type {{ name: string }} */ { name }) =>
		h('li', { key: name }, h('a', { href: linkTo(screen, { ns: name }), onclick: closeDialog }, name))

	openDialog('Choose a namespace', () => {
		const { data, failure } = offers(prefix)
		if (isSubmitted && data) afterDraw(() => openFirst(data))
		return h(
			'form', { oninput, onsubmit: submitTo(submit) }, field('Name or prefix', { name: 'name' }),
			loaded({ data, failure }, ({ items, next_cursor }) => [
				items.length > 0 ? h('ul.offers', items.map(offer)) : h('p.muted', may('monitor') ? 'No match.' : 'Type the full name.'),
				next_cursor && h('p.muted', 'There are more. Type to narrow the list.')
			]),
			h('div.tools', button('Close', closeDialog), h('button.primary', 'Open'))
		)
	})
}

/** @type {Fn.chooser} */
export const chooser = (ns, screen) =>
	h(
		'div.chooser', h('p', { 'aria-hidden': 'true' }, 'Namespace'),
		button([h('span.unseen', 'Namespace: '), h('span', ns), icon('down')], () => open(screen))
	)
