// Compares JSON values, and matches them against the filter of a search. The Python client has the same rules.
import * as is from '../arguments.js'
import { InvalidArgument } from '../errors.js'

export type Predicate = (value: unknown) => boolean

export function isEqual(a: unknown, b: unknown): boolean {
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return a === b
  const members = Object.entries(a)
  return (
    Array.isArray(a) === Array.isArray(b) &&
    members.length === Object.keys(b).length &&
    members.every(([name, member]) => Object.hasOwn(b, name) && isEqual(member, (b as Record<string, unknown>)[name]))
  )
}

/** Orders by code point, as Python does. The operator `<` orders by UTF-16 code unit. */
export function compareText(a: string, b: string): number {
  let i = 0
  while (i < a.length && a.codePointAt(i) === b.codePointAt(i)) i++
  return (a.codePointAt(i) ?? -1) - (b.codePointAt(i) ?? -1)
}

/** Returns NaN, which is in no range, unless both are numbers or both are strings. */
function compare(a: unknown, b: unknown): number {
  if (typeof a === 'number' && typeof b === 'number') return a - b
  return typeof a === 'string' && typeof b === 'string' ? compareText(a, b) : NaN
}

const isAmong = (value: unknown, list: unknown): boolean => (list as unknown[]).some((each) => isEqual(value, each))

const OPERATORS: Record<string, (value: unknown, operand: unknown) => boolean> = {
  $eq: isEqual,
  $ne: (value, operand) => !isEqual(value, operand),
  $gt: (value, operand) => compare(value, operand) > 0,
  $gte: (value, operand) => compare(value, operand) >= 0,
  $lt: (value, operand) => compare(value, operand) < 0,
  $lte: (value, operand) => compare(value, operand) <= 0,
  $in: isAmong,
  $nin: (value, operand) => !isAmong(value, operand),
}

/** The member with this name, or else the one at a path such as `place.city` or `tags[0]`. */
export function memberAt(value: Record<string, unknown>, path: string): unknown {
  if (Object.hasOwn(value, path)) return value[path]
  let found: unknown = value
  for (const name of path.split(/\.|(?=\[\d+\])/)) {
    if (Array.isArray(found) && /^\[\d+\]$/.test(name)) found = found[Number(name.slice(1, -1))]
    else found = is.isObject(found) && Object.hasOwn(found, name) ? found[name] : undefined
  }
  return found
}

function compileMember(member: string, operand: unknown, name: string): Predicate {
  if (!member.startsWith('$')) {
    if (Object.hasOwn(OPERATORS, member.slice(member.lastIndexOf('.') + 1))) {
      throw new InvalidArgument(name, 'ends with an operator, which needs an object of its own')
    }
    const matches = compile(operand, name)
    return (value) => is.isObject(value) && matches(memberAt(value, member) ?? null)
  }
  const operator = OPERATORS[member]
  if (operator === undefined) {
    throw new InvalidArgument(name, `is an unknown operator; expected one of: ${Object.keys(OPERATORS).join(', ')}`)
  }
  if (member === '$in' || member === '$nin') is.rule(Array.isArray, 'an array')(operand, name)
  return (value) => operator(value, operand)
}

function compile(pattern: unknown, name: string): Predicate {
  if (!is.isObject(pattern)) return (value) => isEqual(value, pattern)
  const parts = Object.entries(pattern).map(([member, inner]) => compileMember(member, inner, `${name}.${member}`))
  return parts.length === 0 ? is.isObject : (value) => parts.every((matches) => matches(value))
}

/** Checks the whole filter, so that a mistake is reported even if nothing is stored. */
export function compileFilter(filter: object): Predicate {
  is.jsonObject(filter, 'filter')
  if (Object.keys(filter).length === 0) return () => true
  // Dates become strings, as in stored values. Dropping an undefined member would make it match everything.
  return compile(JSON.parse(JSON.stringify(filter, (_, member: unknown) => member ?? null)), 'filter')
}
