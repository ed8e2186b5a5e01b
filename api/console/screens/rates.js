// The charts of the overview: requests, response time and ended tasks.
import { card, duration, h, lineChart, link, loaded, may, number, read, sum } from '../kit.js'

const STEPS_PER_MINUTE = 6
/** Each point covers this many steps, so that single requests do not dominate the line. */
const WINDOW = 3

/** @type {Fn.windows} */
const windows = ({ steps }, measure) => steps.map((_, i) => measure(steps.slice(Math.max(0, i + 1 - WINDOW), i + 1)))

/** @type {Fn.rate} */
const rate = (rates, unit_ms, countOf) => windows(rates, steps => (sum(steps.map(countOf)) * unit_ms) / (steps.length * rates.step_ms))

/** Interpolated within its bucket. Null where there were no requests. @param {Rates} rates @param {number} fraction */
const percentile = (rates, fraction) =>
	windows(rates, steps => {
		const counts = steps[0].response_times.map((_, i) => sum(steps.map(it => it.response_times[i])))
		let rank = sum(counts) * fraction
		for (const [i, n] of counts.entries()) {
			const low = rates.bounds_ms[i - 1] ?? 0
			if (n > 0 && rank <= n) return low + (((rates.bounds_ms[i] ?? low) - low) * rank) / n
			rank -= n
		}
		return null
	})

/** @param {Rates} rates */
function leaderChanges({ steps }) {
	const known = steps.filter(it => it.leader)
	return known
		.filter((it, i) => i > 0 && it.leader !== known[i - 1].leader)
		.map(it => ({ at: Date.parse(it.at), text: `${it.leader} leads` }))
}

/** @type {Fn.figure} */
function figure(rates, series, format = number) {
	if (rates.steps.length === 0) return h('p.loading', 'The first values appear within 20 s.')
	const present = (/** @type {Series} */ { tone, name, values }) => {
		const last = values.at(-1)
		const [amount, unit] = last == null ? ['–'] : format(last).split('\u00a0')
		return h('p', { class: tone }, h('b', amount), ` ${unit ? `${unit}, ` : ''}${name}`)
	}
	const marks = leaderChanges(rates)
	const changes = marks.map(({ at, text }) => `${text} from ${new Date(at).toISOString().slice(11, 19)} UTC. `)
	const chart = lineChart(
		rates.steps.map(it => Date.parse(it.at)), series, marks
	)
	return h('div.figure', h('div.legend', series.map(present)), chart, h('p.unseen', changes))
}

/** @param {Rates} rates */
function requests(rates) {
	const errors = rate(rates, 1000, it => it.errors)
	return figure(rates, [
		{ tone: 'info', name: 'reads', values: rate(rates, 1000, it => it.reads) },
		{ tone: 'teal', name: 'writes', values: rate(rates, 1000, it => it.writes) },
		...(errors.some(Boolean) ? [{ tone: 'bad', name: 'errors', values: errors }] : [])
	])
}

/** @param {Rates} rates */
function responseTimes(rates) {
	const series = [
		{ tone: 'violet', name: '95th percentile', values: percentile(rates, 0.95) },
		{ tone: 'grey', name: 'median', values: percentile(rates, 0.5) }
	]
	return figure(rates, series, duration)
}

/** @param {Rates} rates */
const tasks = rates =>
	figure(rates, [
		{ tone: 'good', name: 'succeeded', values: rate(rates, 60_000, it => it.tasks_succeeded) },
		{ tone: 'bad', name: 'failed', values: rate(rates, 60_000, it => it.tasks_failed) }
	])

/** @param {number} minutes */
export function rateCards(minutes) {
	/** @type {Reading<Rates>} */
	const reading = read('v1/cluster/rates', { steps: minutes * STEPS_PER_MINUTE })
	const missing = reading.data?.missing.join(', ')
	return h(
		'div.charts',
		card('Requests per second', null, loaded(reading, requests)),
		card('Response time', may('admin') && link('requests', {}, 'Slow requests'), loaded(reading, responseTimes)),
		card('Tasks finished per minute', null, loaded(reading, tasks)),
		missing && h('p.muted', `The charts are missing the requests of ${missing}.`)
	)
}
