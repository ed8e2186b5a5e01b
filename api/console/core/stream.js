// Follows an event stream. EventSource cannot send the header Authorization, so this reads the body of a fetch.
import { asFailure, backOff, connected, send } from './http.js'

const SILENCE_MS = 35_000
const SHORT_STREAM_MS = 5000

/** Returns a function that takes pieces of text, split anywhere. @param {(frame: Frame) => void} onFrame */
function frameParser(onFrame) {
	let line = ''
	let isAfterCr = false
	/** @type {Values} */
	let fields = {}
	return (/** @type {string} */ text) => {
		const [first, ...others] = (isAfterCr ? text.replace(/^\n/, '') : text).split(/\r\n|\r|\n/)
		if (text) isAfterCr = text.endsWith('\r')
		line += first
		for (const next of others) {
			const [, name, value] = /^(data|event|id): ?(.*)$/s.exec(line) ?? []
			if (name) fields[name] = name === 'data' && fields.data ? `${fields.data}\n${value}` : value
			if (!line && fields.data) onFrame({ type: fields.event ?? 'event', data: fields.data, id: fields.id })
			if (!line) fields = {}
			line = next
		}
	}
}

/** @type {Fn.readStream} */
async function readStream(path, id, stop, onFrame) {
	const connection = new AbortController()
	const abort = () => connection.abort()
	let silence = setTimeout(abort, SILENCE_MS)
	stop.addEventListener('abort', abort)
	try {
		const headers = { Accept: 'text/event-stream', 'Last-Event-ID': id }
		const { body } = await send(path, { headers, signal: connection.signal })
		const reader = body?.pipeThrough(new TextDecoderStream()).getReader()
		const parse = frameParser(onFrame)
		onFrame({ type: 'open', data: '{}' })
		for (let piece; reader && !(piece = await connected(reader.read())).done;) {
			clearTimeout(silence)
			silence = setTimeout(abort, SILENCE_MS)
			parse(piece.value)
		}
	} finally {
		clearTimeout(silence)
		stop.removeEventListener('abort', abort)
	}
}

/** @type {Fn.follow} */
export async function follow(path, id, stop, onFrame) {
	for (let attempt = 0; !stop.aborted; attempt++) {
		const began = performance.now()
		const failure = await readStream(path, id, stop, frame => {
			id = frame.id ?? id
			if (!stop.aborted) onFrame(frame)
		}).then(() => undefined, asFailure)
		if (failure && !failure.isTransient && failure.status < 500) throw failure
		// A short stream counts as a failed attempt.
		if (performance.now() - began < SHORT_STREAM_MS) await backOff(attempt, failure)
		else attempt = 0
	}
}
