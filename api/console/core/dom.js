// Describes elements, and makes the page match a description. This is the only module that makes elements.
// A string always becomes text. Nodes that stay are changed in place, which keeps focus and selection.

const SVG_TAGS = ['svg', 'path', 'rect', 'line', 'text']
const INVISIBLE = /[\p{Cc}\p{Cs}\p{Bidi_Control}\u2028\u2029]/gu
const UNCLEAR_SPACE = /^ | $| (?= )|(?<= ) |[^\S ]|[\u200b\u2060]/g
/** An accent, or the continuation of a Hangul syllable. */
const MARK = /(?=[\0-\uffff])[\p{M}\u1160-\u11ff]/gu
const MARKED = /.[\p{M}\u1160-\u11ff]+/gu

export class Shape {
	/** @param {string} tag @param {Props} props @param {Child[]} children */
	constructor(tag, props, children) {
		this.tag = tag
		this.props = props
		this.children = children
	}
}

/** @type {Fn.h} */
export function h(selector, first, ...rest) {
	const [tag, ...classes] = selector.split('.')
	const hasProps = first?.constructor === Object
	const props = hasProps ? { .../** @type {Props} */ (first) } : {}
	props.class = [...classes, props.class].filter(Boolean).join(' ') || null
	return new Shape(tag, props, hasProps ? rest : [/** @type {Child} */ (first), ...rest])
}

/** @param {string} character */
const escaped = character => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`

/** @type {Fn.visible} */
export const visible = (text, keepsLines = false) =>
	(keepsLines ? text.replace(/\r\n?/g, '\n') : text).replace(INVISIBLE, it => (keepsLines && '\n\t'.includes(it) ? it : escaped(it)))

/** @type {Fn.exact} */
export const exact = name =>
	visible(name).replace(MARKED, it => (it === it.normalize() ? it : it.replace(MARK, escaped))).replace(UNCLEAR_SPACE, escaped)

/** @type {Fn.fromInput} */
export const fromInput = text =>
	text.trim().replace(/\\u([\da-f]{4})/g, (code, digits) => {
		const character = String.fromCharCode(parseInt(digits, 16))
		return exact(character) === code || character.match(MARK) ? character : code
	})

/** @type {Fn.spellings} */
export const spellings = text => [...new Set([text, text.normalize('NFC'), text.normalize('NFD')])]

/** @type {Fn.flatten} */
function flatten(child, place, into) {
	if (Array.isArray(child)) child.forEach((it, i) => flatten(it, `${place}.${i}`, into))
	else if (child instanceof Shape) into.set(`${child.tag} ${'key' in child.props ? `=${child.props.key}` : place}`, child)
	else if (child || child === 0) into.set(place, String(child))
	return into
}

/** @type {Fn.setProps} */
function setProps(node, before, after) {
	for (const name in { ...before, ...after }) {
		const value = after[name]
		if (name === 'key' || value === before[name]) continue
		if (name.startsWith('on') || name === 'value' || name === 'defaultValue') Reflect.set(node, name, value ?? '')
		else if (value === false || value == null) node.removeAttribute(name)
		else node.setAttribute(name, value === true ? '' : visible(String(value)))
	}
}

/** @param {Shape | string} shape @returns {Mounted} */
function mount(shape) {
	const children = new Map()
	if (typeof shape === 'string') return { node: new Text(), children }
	const namespace = `http://www.w3.org/${SVG_TAGS.includes(shape.tag) ? '2000/svg' : '1999/xhtml'}`
	return { node: document.createElementNS(namespace, shape.tag), children }
}

/** @type {Fn.patch} */
export function patch(parent, child, keepsLines = false) {
	const wanted = flatten(child, '', new Map())
	for (const [key, { node }] of parent.children) {
		if (wanted.has(key)) continue
		node.remove()
		parent.children.delete(key)
	}
	let next = parent.node.firstChild
	for (const [key, shape] of wanted) {
		const mounted = parent.children.get(key) ?? mount(shape)
		const { node } = mounted
		parent.children.set(key, mounted)
		if (typeof shape === 'string') {
			const text = visible(shape, keepsLines)
			if (node.nodeValue !== text) node.nodeValue = text
		} else if (shape !== mounted.shape) {
			patch(mounted, shape.children, keepsLines || shape.tag === 'pre')
			setProps(/** @type {Element} */ (node), mounted.shape?.props ?? {}, shape.props)
			mounted.shape = shape
		}
		if (node === next) next = node.nextSibling
		else parent.node.insertBefore(node, next)
	}
}

/** @type {Fn.download} */
export function download(name, contents) {
	const href = URL.createObjectURL(new Blob([contents], { type: 'application/octet-stream' }))
	const link = /** @type {HTMLElement} */ (mount(h('a')).node)
	setProps(link, {}, { href, download: name })
	link.click()
	setTimeout(() => URL.revokeObjectURL(href), 60_000)
}
