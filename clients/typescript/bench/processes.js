// What other processes have used, and the statistics of such figures.
import { readFileSync } from 'node:fs'

const CLOCK_TICK_MS = 10 // Of /proc.

export const sum = (values) => values.reduce((total, value) => total + value, 0)
export const quantile = (values, share) => Float64Array.from(values).sort()[Math.floor(share * values.length)]

const statOf = (pid) => readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1).split(' ')
export const cpuMs = (pid) => CLOCK_TICK_MS * sum(statOf(pid).slice(11, 13).map(Number))
export const anonymousMib = (pid) => /RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))[1] / 1024
