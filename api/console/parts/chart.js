// Charts in SVG. They are decoration for screen readers: the values stand beside them as text.
import { h } from '../core/dom.js'
import { number } from '../core/format.js'

const [TOP, HEIGHT] = [18, 140]
const TICKS_MIN = [1, 2, 5, 15]

/** The next round number whose half is round, too. @param {number} value */
function ceiling(value) {
	const unit = 10 ** Math.floor(Math.log10(Math.max(1, value)))
	return ([1, 2, 3, 4, 6, 8].find(it => it * unit >= value) ?? 10) * unit
}

/** @type {Fn.lineChart} */
export function lineChart(times, series, marks) {
	const end = times[times.length - 1]
	const span = Math.max(60_000, end - times[0])
	const most = ceiling(Math.max(...series.flatMap(it => it.values.map(Number))))
	const x = (/** @type {number} */ at) => +(100 - ((end - at) / span) * 100).toFixed(2)
	const tick = (TICKS_MIN.find(it => span / it <= 270_000) ?? 30) * 60_000
	const ticks = [0, 1, 2, 3, 4].map(i => end - (end % tick) - i * tick).filter(at => x(at) > 4 && x(at) < 96)
	const lines = series.map(({ tone, values }, n) => {
		const points = values.map((it, i) => `${x(times[i])} ${(100 - (Number(it) / most) * 100).toFixed(1)}`)
		const d = points.map((it, i) => (values[i] === null ? '' : `${values[i - 1] == null ? `M${it}` : ''}L${it}`)).join('')
		const area = n === 0 && h('path.area', { class: tone, d: `M${x(times[0])} 100L${points.join('L')}V100z` })
		return [area, h('path.line', { class: tone, d })]
	})
	return h(
		'svg.chart', { 'aria-hidden': 'true' },
		[0, 0.5, 1].map(part => {
			const y = TOP + HEIGHT * (1 - part)
			const label = most < 10_000 ? number(most * part) : `${number((most * part) / 1000)}k`
			return [h('line', { x2: '100%', y1: y, y2: y }), h('text', { x: -8, y: y + 4, 'text-anchor': 'end' }, label)]
		}),
		ticks.map(at => h('text', { x: `${x(at)}%`, y: TOP + HEIGHT + 17, 'text-anchor': 'middle' }, new Date(at).toISOString().slice(11, 16))),
		h('svg', { y: TOP, height: HEIGHT, viewBox: '0 0 100 100', preserveAspectRatio: 'none' }, lines),
		marks.map(({ at, text }, i) => {
			const [place, isLate] = [`${x(at)}%`, x(at) > 75]
			const hasRoom = i === marks.length - 1 || x(marks[i + 1].at) - x(at) > 45
			const label = h('text', { x: place, dx: isLate ? -5 : 5, y: 12, 'text-anchor': isLate && 'end' }, text)
			return [h('line.mark', { x1: place, x2: place, y1: 4, y2: TOP + HEIGHT }), hasRoom && label]
		})
	)
}

/** @param {number[]} values @param {string} label */
export function columns(values, label) {
	const most = Math.max(1, ...values)
	const bars = values.map((value, i) => {
		const height = value ? 4 + (22 * value) / most : 1
		return h('rect', { class: value ? 'bad' : 'none', x: i * 6, y: 26 - height, width: 4, height, rx: 1 })
	})
	return h('svg.columns', { width: values.length * 6, height: 26, role: 'img', 'aria-label': label }, bars)
}

/** @param {{ tone: string, value: number }[]} parts */
export function shares(parts) {
	const total = parts.reduce((sum, it) => sum + it.value, 0)
	let x = 0
	const bars = parts.map(({ tone, value }) => {
		const width = 1 + (value / total) * (100 - parts.length)
		x += width
		return h('rect', { class: tone, x: `${x - width}%`, width: `${width}%`, rx: 3 })
	})
	return h('svg.shares', { 'aria-hidden': 'true' }, bars)
}
