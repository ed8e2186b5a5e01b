// JSON that clients have written stays text, because JSON.parse would round long numbers.

const CLIENT_MEMBERS = ['"data"', '"payload"', '"progress"', '"result"', '"state"', '"value"']

/** The strings, punctuation and literals of valid JSON. @param {string} text */
function* tokens(text) {
	const start = /[{}[\]:,"]|[^\s{}[\]:,"]+/g
	for (let match; (match = start.exec(text));) {
		let end = start.lastIndex
		if (match[0] === '"') {
			while (end < text.length && text[end] !== '"') end += text[end] === '\\' ? 2 : 1
			start.lastIndex = ++end
		}
		yield text.slice(match.index, end)
	}
}

/** @param {string} token */
const nesting = token => (token === '{' || token === '[' ? 1 : token === '}' || token === ']' ? -1 : 0)

/** @type {Fn.parseAnswer} */
export function parseAnswer(text) {
	let out = ''
	let name = ''
	const all = tokens(text)
	for (const token of all) {
		out += token
		const isOfClient = CLIENT_MEMBERS.includes(name)
		// The names in metadata are chosen by clients, so it is passed over as a whole.
		if (token === ':' && (isOfClient || name === '"metadata"')) {
			let value = ''
			let depth = 0
			do {
				const inner = all.next().value ?? ''
				value += inner
				depth = inner ? depth + nesting(inner) : 0
			} while (depth > 0)
			out += isOfClient ? JSON.stringify(value) : value
		}
		name = token
	}
	return JSON.parse(out)
}

/** @param {string} text */
export function indent(text) {
	const all = [...tokens(text)]
	let depth = 0
	return all.map((token, i) => {
		const step = nesting(token)
		const isEmpty = step !== 0 && nesting(all[i + step] ?? '') === -step
		depth += step
		const line = isEmpty ? '' : `\n${'  '.repeat(depth)}`
		if (step > 0 || token === ',') return { text: token + line }
		if (step < 0) return { text: line + token }
		if (token === ':') return { text: ': ' }
		return { text: token, kind: all[i + 1] === ':' ? 'name' : 'literal' }
	})
}
