// The drawing loop. The whole page is one function of the state, and is described anew after each change.
import { h, patch } from './dom.js'

const MAX_ANNOUNCEMENTS = 5

/** @type {Map<string, { value: unknown, drawing: number, close?: () => void }>} */
const kept = new Map()
/** @type {(() => void)[]} */
const afterwards = []
/** @type {Child[]} */
let announcements = []
const root = { node: document.body, children: new Map() }
/** @type {() => Child} */
let page = () => null
let drawing = 0
let announced = 0
let isDue = false

function draw() {
	isDue = false
	const focused = document.activeElement
	drawing++
	patch(root, [page(), h('div.unseen', { 'aria-live': 'polite' }, announcements)])
	for (const [key, entry] of kept) {
		if (entry.drawing === drawing) continue
		kept.delete(key)
		entry.close?.()
	}
	for (const step of afterwards.splice(0)) step()
	if (!focused?.isConnected && document.activeElement === document.body) focusHeading()
}

export const focusHeading = () => document.querySelector('h1')?.focus({ preventScroll: true })

export function redraw() {
	if (!isDue) setTimeout(draw)
	isDue = true
}

/** @param {() => Child} describe */
export function show(describe) {
	document.body.replaceChildren()
	page = describe
	redraw()
}

/** @param {() => void} step */
export function afterDraw(step) {
	afterwards.push(step)
}

/** @type {Fn.keep} */
export function keep(key, open, close) {
	let entry = kept.get(key)
	if (!entry) {
		const value = open()
		kept.set(key, (entry = { value, drawing, close: () => close?.(value) }))
	}
	entry.drawing = drawing
	return /** @type {ReturnType<typeof open>} */ (entry.value)
}

/** @param {string} text */
export function announce(text) {
	announcements = [...announcements, h('p', { key: announced++ }, text)].slice(-MAX_ANNOUNCEMENTS)
	redraw()
}

/** @type {Fn.announceChange} */
export function announceChange(key, text) {
	const last = keep(`announced ${key}`, () => ({ text }))
	if (last.text !== text) announce((last.text = text))
}
