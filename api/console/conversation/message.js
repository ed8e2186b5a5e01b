// Finds the message in an event, in the formats of the AI SDK, AG-UI, LangChain, Pydantic AI, OpenAI and Anthropic.

const CALLS = ['dynamic-tool', 'tool-call', 'tool_call', 'tool_use', 'function', 'function_call', 'hosted_tool_call']
const RESULTS = ['tool-result', 'tool-return', 'tool_result', 'function_call_result', 'function_call_output']
const FILE = /^(input_)?(image|image_url|file|audio|video|document|binary)$|^reasoning-file$/
const REASONING = /^(reasoning|thinking)$/
/** What a browser shows without running or loading anything. */
const IMAGE = /^image\/(png|jpeg|gif|webp|avif)$/
/** The role of a message that has only a type. */
const ROLES = new Map([
	...['human', 'ai', 'system', 'tool', 'reasoning'].map(it => /** @type {const} */ ([it, it])),
	['function_call', 'assistant'], ['hosted_tool_call', 'assistant'], ['function_call_result', 'tool'], ['function_call_output', 'tool']
])
/** The id of an event in which the AI SDK's worker has stored a stopped or failed answer. */
const INCOMPLETE = /:[\da-f]{8}-[\da-f]{4}-7[\da-f-]{21}$/
const ENDINGS = new Map([['length', 'Cut off at the token limit'], ['content-filter', 'Cut off by a content filter']])

/** @type {Badge} */
export const AWAITING = ['warn', 'Awaiting approval']
/** @type {Map<string, Badge>} The states of a tool call in the AI SDK. */
const STATES = new Map([
	['input-streaming', ['info', 'Called']],
	['input-available', ['info', 'Called']],
	['approval-requested', AWAITING],
	['output-available', ['good', 'Completed']],
	['output-error', ['bad', 'Failed']]
])

/** @param {unknown} value @param {string} name @returns {unknown} */
export const memberOf = (value, name) => (typeof value === 'object' && value ? Reflect.get(value, name) : undefined)
/** @param {unknown} value */
export const isString = value => typeof value === 'string'
/** @type {Fn.stringOf} */
export const stringOf = (value, ...names) => names.map(name => memberOf(value, name)).find(isString)

/** @type {Fn.statesOf} */
export function statesOf(state, isApproved) {
	if (isApproved === false || state === 'output-denied') return [['bad', 'Denied']]
	/** @type {Badge[]} */
	const outcome = state === 'approval-responded' ? [] : [STATES.get(state) ?? ['grey', state]]
	return isApproved === true ? [['good', 'Approved'], ...outcome] : outcome
}

/** @type {Fn.toolOf} */
function toolOf(value, type) {
	const state = stringOf(value, 'state')
	const name = state && type.startsWith('tool-') ? type.slice('tool-'.length) : stringOf(memberOf(value, 'function') ?? value, 'toolName', 'tool_name', 'name')
	if (RESULTS.includes(type) && !state)
		return [{ kind: 'tool', name: name ?? '', states: [['grey', 'Result']] }, ...contentOf(value, ['output', 'content'])]
	if (name === undefined || !(CALLS.includes(type) || (state && type.startsWith('tool-')))) return undefined
	const states = statesOf(state ?? 'input-available', memberOf(memberOf(value, 'approval'), 'approved'))
	return [{ kind: 'tool', id: stringOf(value, 'toolCallId'), name, states }, ...partsOf(stringOf(value, 'errorText'), 'error')]
}

/** Only an image whose bytes are in the event is shown. A link is never loaded. @param {unknown} value @param {string} type @returns {Part} */
function fileOf(value, type) {
	const holders = [value, ...['source', 'image', 'image_url', 'file'].map(name => memberOf(value, name))]
	const find = (/** @type {string[]} */ ...names) => holders.map(it => stringOf(it, ...names)).find(isString)
	const contents = find('url', 'image', 'image_url', 'file', 'file_data', 'data', 'value', 'base64') ?? ''
	const [head, ownType] = /^data:([^;,]*)[^,]*,/.exec(contents) ?? []
	const mediaType = ownType ?? find('mediaType', 'mimeType', 'mime_type', 'media_type') ?? ''
	const link = !head && contents.includes(':') && contents
	const image = contents && !link && IMAGE.test(mediaType) ? (head ? contents : `data:${mediaType};base64,${contents}`) : undefined
	const label = type.includes('image') || mediaType.startsWith('image/') ? 'Image' : 'File'
	return { kind: 'other', label, text: [find('filename'), mediaType, link].filter(Boolean).join(' · '), image }
}

/** The parts in the first of these members that has any. @type {Fn.contentOf} */
function contentOf(value, names, kind) {
	for (const name of names) {
		const parts = partsOf(memberOf(value, name), kind)
		if (parts.length > 0) return parts
	}
	return []
}

/** @type {Fn.partsOf} */
export function partsOf(value, kind = 'text') {
	if (isString(value)) return value ? [{ kind, text: value }] : []
	if (Array.isArray(value)) return value.flatMap(it => partsOf(it, kind))
	if (typeof value !== 'object' || !value) return []
	const type = stringOf(value, 'type', 'part_kind') ?? ''
	const tool = toolOf(value, type)
	if (tool) return tool
	if (FILE.test(type)) return [fileOf(value, type)]
	if (type.startsWith('source-')) return [{ kind: 'other', label: 'Source', text: stringOf(value, 'url', 'title') }]
	if (REASONING.test(stringOf(value, 'role') ?? type))
		return contentOf(value, ['text', 'thinking', 'reasoning', 'content', 'summary', 'rawContent'], 'reasoning')
	const parts = [...contentOf(value, ['content', 'text', 'parts', 'refusal'], kind), ...contentOf(value, ['tool_calls', 'toolCalls'])]
	const isEmpty = !type || type === 'step-start' || ['content', 'text', 'parts'].some(name => name in value)
	return parts.length > 0 || isEmpty ? parts : [{ kind: 'other', label: type }]
}

/** @param {unknown} data */
export function errorOf(data) {
	const error = memberOf(data, 'error')
	return error ? (isString(error) ? error : (stringOf(error, 'message', 'type') ?? 'See the JSON for details.')) : undefined
}

/** @param {SessionEvent} event @param {unknown} data */
function endingOf({ id }, data) {
	if (memberOf(data, 'parts') && INCOMPLETE.test(id ?? '')) return 'Unfinished'
	return memberOf(data, 'stopped') === true ? 'Stopped' : ENDINGS.get(stringOf(data, 'finish_reason') ?? '')
}

/** @type {Fn.messageOf} */
export function messageOf(event, data) {
	const { type } = event
	if (type === 'state' || Array.isArray(data)) return null
	const role = stringOf(data, 'role') ?? ROLES.get(stringOf(data, 'type') ?? '')
	const error = errorOf(data)
	const parts = partsOf(data).filter(it => it.kind !== 'text' || it.text !== error)
	const hasText = isString(data) || isString(stringOf(data, 'text', 'content') ?? stringOf(memberOf(data, 'error'), 'message'))
	if (role === undefined && !hasText && parts.every(it => it.kind === 'other')) return null
	return { id: role && stringOf(data, 'id'), role: role ?? type, parts: [...parts, ...partsOf(error, 'error')], ending: endingOf(event, data) }
}
