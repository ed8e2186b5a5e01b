// A large unfinished answer of the AI SDK continues in items, each an edit of the version before it
// (clients/typescript/src/ai/further-parts.ts).
import { bodyOf, get, keep, may, pathIn, readWith } from '../kit.js'
import { memberOf, messageOf } from './message.js'

/** A pair of numbers in an edit stands for parts of the previous version. @param {unknown} data @param {unknown} edit */
function withEdit(data, edit) {
	const [old, edited] = [data, edit].map(it => [memberOf(it, 'parts')].flat())
	return { ...Object(data), parts: edited.flatMap(it => (Array.isArray(it) ? old.slice(it[0], it[0] + it[1]) : [it])) }
}

/** @type {Fn.withFurtherParts} */
export function withFurtherParts(ns, session, event) {
	const prefix = `ai-answers/${session}/${event.id}/`
	if (event.type !== 'partial_message' || !may(`read:${ns}`, prefix)) return undefined
	const keyOf = (/** @type {number} */ index) => prefix + String(index).padStart(6, '0')
	/** @type {{ data: unknown, edits: number, message?: Message | null }} */
	const state = keep(`edits ${ns} ${prefix}`, () => ({ data: JSON.parse(event.data), edits: 0 }))
	return readWith(`${ns} ${prefix}`, async () => {
		for (;;) {
			const response = await get(pathIn(ns, 'items'), { prefix, after: state.edits > 0 && keyOf(state.edits - 1), values: true, limit: 500 })
			/** @type {Page<{ key: string, value?: string }>} */
			const { items, next_cursor } = await bodyOf(response)
			// The edits after one that has expired are useless.
			const usable = items.filter((it, i) => it.key === keyOf(state.edits + i))
			for (const { value = 'null' } of usable) state.data = withEdit(state.data, JSON.parse(value))
			state.edits += usable.length
			if (usable.length > 0) state.message = messageOf(event, state.data)
			if (!next_cursor || usable.length === 0) return [state.message, response]
		}
	}).data
}
