// What a page may learn of a task's error. The task's row keeps the whole text for operators.
import type { Task } from '../types.js'

type Failed = Pick<Task, 'error'>

/** The type of the errors whose messages are written for end users. */
export const PUBLIC_TYPE = 'Fail'

export const publicErrorOf = ({ error }: Failed): Failed['error'] =>
  error && { ...error, message: error.type === PUBLIC_TYPE ? error.message : null }

export const failureOf = (task: Failed): string => publicErrorOf(task)?.message || 'the answer failed'
