// Icons. Each accompanies a text or a label, so screen readers skip them.
import { h } from '../core/dom.js'

const RING = 'M8 1.8a6.2 6.2 0 1 0 0 12.4A6.2 6.2 0 0 0 8 1.8'
const PATHS = {
	anchor: 'M8 1.2a1.8 1.8 0 1 0 0 3.6 1.8 1.8 0 0 0 0-3.6M8 5v9.5M5.5 7.5h5M2 9.5a6 5 0 0 0 12 0',
	overview: 'M1.5 8.5h3l2-5.5 3 10 2-4.5h3',
	namespaces: 'M8 2l6 3.5-6 3.5-6-3.5zM2 9.5l6 3.5 6-3.5',
	requests: `${RING}M8 4.5v3.7l2.3 1.5`,
	agents: 'M2 4h1.5M6 4h8M2 8h1.5M6 8h8M2 12h1.5M6 12h8',
	sessions: 'M2.5 3h11v8h-6l-3 2.5v-2.5h-2z',
	items: 'M8 2l6 3v6l-6 3-6-3v-6zM2 5l6 3 6-3M8 8v6',
	search: 'M7 2.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9M10.5 10.5l3.5 3.5',
	good: 'M3 8.5l3.5 3.5 6.5-7.5',
	warn: 'M8 2l6.5 11.5h-13zM8 6.5v3M8 11.5v.01',
	bad: `${RING}M8 5v3.5M8 11v.01`,
	pause: 'M6 4v8M10 4v8',
	play: 'M5 3.5l7 4.5-7 4.5z',
	retry: 'M13 9a5 5 0 1 1-.5-3.5M13 2.5v3.2h-3.2',
	close: 'M3.5 3.5l9 9M12.5 3.5l-9 9',
	down: 'M4 6l4 4 4-4'
}

/** @param {keyof PATHS} name */
export const icon = name => h('svg.icon', { viewBox: '0 0 16 16', 'aria-hidden': 'true' }, h('path', { d: PATHS[name] }))
