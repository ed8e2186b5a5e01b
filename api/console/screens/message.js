// Finds the text and the tool calls in an event, in the formats of common SDKs.
import { isTooLarge } from '../kit.js'

/** The states of the AI SDK, each with its tone and label. */
const STATES = new Map([
	['input-streaming', ['info', 'Called']],
	['input-available', ['info', 'Called']],
	['approval-requested', ['warn', 'Awaiting approval']],
	['output-available', ['good', 'Completed']],
	['output-error', ['bad', 'Failed']]
])

/** @param {unknown} value @param {string} name @returns {unknown} */
export const memberOf = (value, name) => (typeof value === 'object' && value ? Reflect.get(value, name) : undefined)
/** @param {unknown} value */
export const isString = value => typeof value === 'string'
/** @param {unknown} data @param {string[]} names @returns {unknown[][]} */
const listsOf = (data, ...names) => names.map(name => memberOf(data, name)).filter(Array.isArray)

/** @param {unknown} data */
function textOf(data) {
	const whole = [data, memberOf(data, 'content'), memberOf(data, 'text')].find(isString)
	const texts = listsOf(data, 'content', 'parts').map(list => list.map(it => memberOf(it, 'text')).filter(isString))
	return whole ?? texts.find(it => it.length > 0)?.join('\n')
}

/** Undefined unless the part is a tool call. @param {unknown} part */
function toolOf(part) {
	const type = memberOf(part, 'type')
	if (!isString(type)) return undefined
	if (type.startsWith('tool-') && memberOf(part, 'state')) return type.slice('tool-'.length)
	if (!['dynamic-tool', 'tool-call', 'tool_call', 'tool_use', 'function', 'function_call'].includes(type)) return undefined
	return [memberOf(part, 'toolName'), memberOf(memberOf(part, 'function') ?? part, 'name')].find(isString)
}

/** Pairs of a tone and a label. @param {unknown} part */
function statesOf(part) {
	const state = [memberOf(part, 'state')].find(isString) ?? 'input-available'
	const isApproved = memberOf(memberOf(part, 'approval'), 'approved')
	if (isApproved === false || state === 'output-denied') return [['bad', 'Denied']]
	const outcome = state === 'approval-responded' ? [] : [STATES.get(state) ?? ['grey', state]]
	return isApproved === true ? [['good', 'Approved'], ...outcome] : outcome
}

/** @param {unknown} data */
const callsOf = data =>
	[data, ...listsOf(data, 'content', 'parts', 'tool_calls').flat()].flatMap(part => {
		const name = toolOf(part)
		return name === undefined ? [] : { name, states: statesOf(part) }
	})

/** `text` is undefined if the event has none. @param {SessionEvent} event */
export function messageOf(event) {
	const data = isTooLarge(event.data) ? null : JSON.parse(event.data)
	const role = memberOf(data, 'role')
	return { role: isString(role) ? role : event.type, text: textOf(data), calls: callsOf(data), isError: Boolean(memberOf(data, 'error')) }
}
