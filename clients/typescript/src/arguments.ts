// Checks of arguments. Each throws InvalidArgument with the name of the argument.
import { isBytes, utf8 } from './encoding.js'
import { InvalidArgument } from './errors.js'
import { isId } from './ids.js'

export type Rule = (value: unknown, name: string) => void
export type Shape = Readonly<Record<string, Rule>>
/** A rule for each field of a schema, and for no other. */
export type ShapeOf<Fields> = Readonly<Record<keyof Fields, Rule>>

const DEEPEST_JSON = 64

export function rule(isValid: (value: unknown) => boolean, expected: string): Rule {
  return (value, name) => {
    if (!isValid(value)) throw new InvalidArgument(name, `must be ${expected}`)
  }
}

const isText = (value: unknown): value is string => typeof value === 'string'
export const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/** Text that can be percent-encoded: it has no half of a surrogate pair. */
function isWellFormed(value: unknown, most_bytes: number): value is string {
  return isText(value) && !/\p{Cs}/u.test(value) && (3 * value.length <= most_bytes || utf8(value).length <= most_bytes)
}

export const text = rule((value) => isWellFormed(value, Infinity), 'a string without unpaired surrogates')
export const anyText = rule(isText, 'a string')
export const boolean = rule((value) => typeof value === 'boolean', 'true or false')
export const callback = rule((value) => typeof value === 'function', 'a function')
export const milliseconds = rule(Number.isFinite, 'a number of milliseconds')
export const limit_ms = rule(
  (value) => typeof value === 'number' && value >= 0,
  'a number of milliseconds, or Infinity',
)
export const signal = rule((value) => isObject(value) && 'aborted' in value, 'an AbortSignal')
// Not instanceof: an application may load two copies of the package.
export const client = rule(
  (value) => isObject(value) && typeof value['transaction'] === 'function',
  'a Holdfast client',
)
export const runningTask = rule(
  (value) => isObject(value) && 'effects' in value,
  "the task that a worker's handler got",
)
export const id = rule(
  (value) => isText(value) && isId(value),
  '1 to 128 letters, digits or . _ : @ -, and not "." or ".."; safeId() converts any other string',
)
export const isLabel = (value: unknown): boolean => isWellFormed(value, 128) && value !== '' && !/\p{Cc}/u.test(value)
export const label = rule(isLabel, 'a string of 1 to 128 bytes without control characters')
export const key = rule(
  (value) => isWellFormed(value, 384) && value !== '' && !value.includes('\0') && !/(^|\/)\.\.?(\/|$)/.test(value),
  'a string of 1 to 384 bytes without NUL, and without the segments "." and ".."',
)
export const time = rule(
  (value) => isText(value) || (value instanceof Date && !Number.isNaN(value.getTime())),
  'a valid Date, or a string in RFC 3339',
)

export function integer(least = 0, most = Number.MAX_SAFE_INTEGER): Rule {
  const range = most === Number.MAX_SAFE_INTEGER ? `from ${least} to 2^53` : `from ${least} to ${most}`
  return rule(
    (value) => Number.isInteger(value) && (value as number) >= least && (value as number) <= most,
    `a whole number ${range}`,
  )
}

export const oneOf = (...words: string[]): Rule =>
  rule((value) => words.includes(value as string), words.map((word) => `"${word}"`).join(' or '))

export const orNull =
  (inner: Rule): Rule =>
  (value, name) =>
    value === null ? undefined : inner(value, name)

export function listOf(inner: Rule, most: number, least = 1): Rule {
  const size = rule(
    (value) => Array.isArray(value) && value.length >= least && value.length <= most,
    most === Infinity ? 'an array' : `an array of ${least} to ${most} elements`,
  )
  return (value, name) => {
    size(value, name)
    for (const [i, element] of (value as unknown[]).entries()) inner(element, `${name}[${i}]`)
  }
}

export const mapOf = (isValid: (name: string, member: unknown) => boolean, expected: string): Rule =>
  rule(
    (value) => typeof value === 'object' && value !== null && Object.entries(value).every((pair) => isValid(...pair)),
    expected,
  )

export const headers = mapOf(
  (name, member) => /^[\w-]+$/.test(name) && isText(member) && /^[ -~]*$/.test(member),
  'an object of ASCII strings',
)

/** An object with no other members than those of the shape. A member that is undefined counts as absent. */
export function object(shape: Shape, required: readonly string[] = []): Rule {
  return (value, name) => {
    if (!isObject(value)) throw new InvalidArgument(name, 'must be an object')
    for (const [member, inner] of Object.entries(value)) {
      if (inner === undefined) continue
      if (!Object.hasOwn(shape, member)) {
        throw new InvalidArgument(`${name}.${member}`, `is unknown; expected one of: ${Object.keys(shape).join(', ')}`)
      }
      shape[member]?.(inner, `${name}.${member}`)
    }
    const missing = required.find((member) => value[member] === undefined)
    if (missing !== undefined) throw new InvalidArgument(`${name}.${missing}`, 'is missing')
  }
}

/** Like `object`, but an undefined `user_id` or `session_id` is refused, because it would select every user's rows. */
export function filters(shape: Shape): Rule {
  const check = object(shape)
  return (value, name) => {
    check(value, name)
    const given = value as Record<string, unknown>
    const unset = ['user_id', 'session_id'].find((member) => member in given && given[member] === undefined)
    if (unset === undefined) return
    throw new InvalidArgument(`${name}.${unset}`, "is undefined; to get every user's data, leave the member out")
  }
}

/** Finds what JSON.stringify() would lose or refuse: where it is, and what it is. */
function findLoss(value: unknown, depth: number): [string, string] | undefined {
  if (typeof value === 'number') return Number.isFinite(value) ? undefined : ['', `is ${value}`]
  if (typeof value === 'bigint') return 'toJSON' in BigInt.prototype ? undefined : ['', 'is a bigint']
  if (typeof value !== 'object' || value === null || 'toJSON' in value) return undefined
  if (depth > DEEPEST_JSON) return ['', 'is circular or nested too deeply']
  const isArray = Array.isArray(value)
  if (!isArray && Object.getPrototypeOf(value) !== Object.prototype) {
    const kind = Object.prototype.toString.call(value).slice(8, -1)
    if (ArrayBuffer.isView(value) || ['Map', 'Set', 'Promise', 'ArrayBuffer', 'Blob'].includes(kind)) {
      return ['', `is of the type ${kind}`]
    }
  }
  const members: unknown[] = isArray ? value : Object.values(value)
  for (let i = 0; i < members.length; i++) {
    const loss = findLoss(members[i], depth + 1)
    if (loss === undefined) continue
    const step = isArray ? `[${i}]` : `.${Object.keys(value)[i]}`
    return [depth > 8 ? '' : step + loss[0], loss[1]]
  }
  return undefined
}

/** Whether objects and arrays are nested in more than `levels` levels. */
export const isDeeper = (value: unknown, levels: number): boolean =>
  typeof value === 'object' &&
  value !== null &&
  (levels === 0 || Object.values(value).some((inner) => isDeeper(inner, levels - 1)))

export const json: Rule = (value, name) => {
  const isNothing = value === undefined || typeof value === 'function' || typeof value === 'symbol'
  const loss = isNothing ? ['', `is ${value === undefined ? 'undefined' : `a ${typeof value}`}`] : findLoss(value, 1)
  if (loss !== undefined) throw new InvalidArgument(name + loss[0], `${loss[1]}, which JSON cannot hold`)
}

export const jsonOrBytes: Rule = (value, name) => (isBytes(value) ? undefined : json(value, name))

export const jsonObject: Rule = (value, name) => {
  if (!isObject(value)) throw new InvalidArgument(name, 'must be an object')
  json(value, name)
}

export const metadata = rule(
  (value) =>
    isObject(value) && Object.values(value).every((inner) => inner === undefined || inner === null || isText(inner)),
  'an object of strings',
)

const isTag = (value: unknown): boolean => Number.isSafeInteger(value) && (value as number) > 0

export const CALL: Shape = { signal, deadline_ms: limit_ms }
export const consistency = oneOf('linearizable', 'own-writes', 'stale')
export const READ: Shape = { ...CALL, consistency, min_revision: integer() }
export const WRITE: Shape = {
  ...CALL,
  idempotency_key: rule((value) => isText(value) && /^[!-~]{1,128}$/.test(value), '1 to 128 visible ASCII characters'),
}
export const CONDITIONS: Shape = {
  if_match: rule(
    (value) =>
      isText(value) ? /^(\*|(W\/)?"[!#-~]*")$/.test(value) : [value].flat().length > 0 && [value].flat().every(isTag),
    'a revision, a list of revisions, an ETag with its quotes, or "*"',
  ),
  if_none_match: oneOf('*'),
}
