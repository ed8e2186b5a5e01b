// Requests to the node that served the page.
import { askForToken, token } from './access.js'
import { sentence } from './format.js'
import { parseAnswer } from './json.js'

const ROOT = new URL('..', location.href)
const ATTEMPT_MS = 8000
const WRITE_DEADLINE_MS = 15_000

/** A request that has failed. Its status is 0 if there was no answer. */
export class Failure extends Error {
	/** @param {number} status @param {Problem} problem */
	constructor(status, problem) {
		super(sentence(problem.detail ?? problem.title ?? `The response had status ${status}`))
		this.status = status
		this.problem = problem
		this.type = problem.type?.split('/').pop()
		this.isTransient = [0, 408, 429, 502, 503, 504, 520, 521, 522, 523, 524, 525, 526, 527, 530].includes(status)
		// A proxy can send any 5xx, or a timeout, after it has forwarded the request.
		const isRejectedByNode = problem.type?.startsWith('/problems/') && [408, 503, 507].includes(status)
		this.isUncertain = !isRejectedByNode && (status < 300 || status === 408 || status >= 499)
	}
}

/** @type {Fn.asFailure} */
export function asFailure(error) {
	if (error instanceof Failure) return error
	throw error
}

/** @template T @param {Promise<T>} step */
export const connected = step => step.catch(() => Promise.reject(new Failure(0, { detail: 'The node is not responding' })))

/** @param {number} ms */
export const sleep = ms => new Promise(resolve => setTimeout(resolve, ms))

/** @param {number} attempt @param {Failure} [failure] */
export const backOff = (attempt, failure) => sleep(failure?.problem.retry_after_ms ?? Math.random() * Math.min(2000, 50 * 2 ** attempt))

/** @param {string} ns @param {string[]} segments */
export const pathIn = (ns, ...segments) => `v1/namespaces/${[ns, ...segments].map(encodeURIComponent).join('/')}`

/** Gives up after a silence, so that a large value can arrive over a slow link. @param {URL} url @param {RequestInit} init */
async function fetchUntilSilent(url, init) {
	const connection = new AbortController()
	let timer = 0
	function restartTimer() {
		clearTimeout(timer)
		timer = setTimeout(() => connection.abort(), ATTEMPT_MS)
	}
	restartTimer()
	const response = await fetch(url, { ...init, signal: connection.signal })
	// Reading a copy shows the progress, and leaves the whole body buffered in the response.
	await response.clone().body?.pipeTo(new WritableStream({ start: restartTimer, write: restartTimer }))
	clearTimeout(timer)
	return response
}

/** @type {Fn.send} */
export async function send(path, init = {}) {
	const secret = path.startsWith('v1/') ? token() : null
	const headers = { ...init.headers, ...(secret && { Authorization: `Bearer ${secret}` }) }
	const request = init.signal ? fetch : fetchUntilSilent
	const response = await connected(request(new URL(path, ROOT), { ...init, headers, cache: 'no-store' }))
	if (response.ok) return response
	const isProblem = response.headers.get('Content-Type')?.includes('problem+json')
	const failure = new Failure(response.status, isProblem ? await connected(response.json()) : {})
	const needsTls = failure.type === 'tls-required'
	if ((failure.status === 401 || needsTls) && secret === token()) askForToken(failure.message, needsTls)
	throw failure
}

/** @param {Response} response */
export async function bodyOf(response) {
	const text = await connected(response.text())
	try {
		return text ? parseAnswer(text) : null
	} catch {
		throw new Failure(response.status, { detail: 'The response is not JSON. Check the proxy in front of the node' })
	}
}

/** A UUID of version 7. crypto.randomUUID makes version 4, and needs a secure context. */
function newKey() {
	const random = crypto.getRandomValues(new Uint8Array(10))
	random[0] = 0x70 | (random[0] & 0x0f)
	random[2] = 0x80 | (random[2] & 0x3f)
	const digits = [...random].map(it => it.toString(16).padStart(2, '0')).join('')
	return (Date.now().toString(16).padStart(12, '0') + digits).replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

/** @type {Fn.write} */
export async function write(method, path, fields, revision) {
	const deadline = performance.now() + WRITE_DEADLINE_MS
	const headers = {
		'Idempotency-Key': newKey(),
		...(fields && { 'Content-Type': 'application/json' }),
		...(revision && { 'If-Match': `"${revision}"` })
	}
	let mayBeExecuted = false
	for (let attempt = 0; ; attempt++) {
		// The deadline does not shorten the last attempt, because the node's answer tells the cause and the outcome.
		const signal = AbortSignal.timeout(ATTEMPT_MS)
		try {
			return await bodyOf(await send(path, { method, headers, body: typeof fields === 'string' ? fields : JSON.stringify(fields), signal }))
		} catch (error) {
			const failure = asFailure(error)
			mayBeExecuted ||= failure.isUncertain
			if (failure.isTransient) await backOff(attempt, failure)
			if (failure.isTransient && performance.now() < deadline) continue
			failure.message += mayBeExecuted ? ' The outcome is unknown.' : ' Nothing was changed.'
			throw failure
		}
	}
}
