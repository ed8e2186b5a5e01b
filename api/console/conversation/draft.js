// Turns the parts of drafts into those of a message. They are pieces of text, chunks of the AI SDK, or events of AG-UI.
// A long answer continues in further drafts, which hold edits of earlier chunks (clients/typescript/src/chat/long-draft.ts).
import { isString, memberOf, partsOf, statesOf, stringOf } from './message.js'

/** The state of a tool call after each chunk that changes it. */
const STATES = new Map([
	['tool-approval-request', 'approval-requested'],
	['tool-output-available', 'output-available'],
	['tool-output-denied', 'output-denied'],
	['tool-output-error', 'output-error'],
	['tool-input-error', 'output-error'],
	['TOOL_CALL_RESULT', 'output-available']
])

/** @type {WeakMap<unknown[], Answer>} By the parts of the first draft. */
const answers = new WeakMap()

/** Reads each part once, however often the page is drawn. */
class Answer {
	/** @type {Part[]} */
	parts = []
	/** Counts the parts of all drafts, without the heads of the further ones. */
	#taken = 0
	/** @type {Map<string, TextPart>} */
	#texts = new Map()
	/** @type {Map<string, ToolPart>} */
	#calls = new Map()
	/** @type {Map<unknown, string>} The JSON of the last chunk in each slot. */
	#slots = new Map()
	#pieces = ''

	/** @param {unknown[]} first @param {unknown[][]} further In any order. */
	catchUp(first, further) {
		while (this.#taken < first.length) this.#add(first[this.#taken++])
		const at = (/** @type {unknown[]} */ draft) => Number(memberOf(draft[0], 'at'))
		for (const draft of further.toSorted((a, b) => at(a) - at(b))) {
			for (let i = this.#taken - at(draft) + 1; i > 0 && i < draft.length; i++, this.#taken++) this.#edit(draft[i])
		}
	}

	/** @param {unknown} part */
	#edit(part) {
		if (!Array.isArray(part)) return void (this.#pieces += String(part))
		const [slot, start, end, text] = part
		const old = this.#slots.get(slot) ?? ''
		const json = old.slice(0, start) + this.#pieces + text + old.slice(old.length - end)
		this.#slots.set(slot, json)
		this.#pieces = ''
		try {
			this.#add(JSON.parse(json))
		} catch {
			this.parts.push({ kind: 'other', label: 'A part that is not JSON' })
		}
	}

	/** @param {unknown} chunk */
	#add(chunk) {
		const type = stringOf(chunk, 'type') ?? ''
		const call = stringOf(chunk, 'toolCallId')
		const text = isString(chunk) ? chunk : stringOf(chunk, 'delta', 'text')
		const kind = /reasoning|thinking/i.test(type) ? 'reasoning' : 'text'
		const key = `${kind} ${stringOf(chunk, 'id', 'messageId')}`
		if (call !== undefined) this.#addToCall(call, type, chunk)
		else if (type === 'error' || type === 'RUN_ERROR') this.parts.push(...partsOf(stringOf(chunk, 'errorText', 'message'), 'error'))
		else if (type === 'file' || type.startsWith('source-')) this.parts.push(...partsOf(chunk))
		else if (/[-_]start$/i.test(type)) this.#texts.delete(key)
		else if (text && type !== 'TOOL_CALL_CHUNK') this.#partFor(this.#texts, key, { kind, text: '' }).text += text
	}

	/** @param {string} id @param {string} type @param {unknown} chunk */
	#addToCall(id, type, chunk) {
		const name = stringOf(chunk, 'toolName', 'toolCallName') ?? ''
		const part = this.#partFor(this.#calls, id, { kind: 'tool', id, name, states: statesOf('input-available') })
		const state = STATES.get(type)
		if (state && !memberOf(chunk, 'preliminary')) part.states = statesOf(state)
		this.parts.push(...partsOf(stringOf(chunk, 'errorText'), 'error'))
	}

	/** @template {Part} T @param {Map<string, T>} known @param {string} key @param {T} fresh */
	#partFor(known, key, fresh) {
		const part = known.get(key) ?? fresh
		if (part === fresh) this.parts.push(fresh)
		known.set(key, part)
		return part
	}
}

/** @type {Fn.answersIn} */
export function answersIn(drafts) {
	const continued = (/** @type {unknown[]} */ draft) => stringOf(draft[0], 'continues')
	return [...drafts]
		.filter(([, draft]) => continued(draft) === undefined)
		.map(([id, first]) => {
			const answer = answers.get(first) ?? new Answer()
			answers.set(first, answer)
			answer.catchUp(first, [...drafts.values()].filter(it => continued(it) === id))
			return { id, parts: answer.parts }
		})
}
