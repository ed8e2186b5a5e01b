// The counts of "tools/bench-compare steps".
import { test } from 'node:test'

import { checkSleeps, checkSteps } from '../../bench/steps/counts.js'
import { Cluster } from '../lib/cluster.js'

const { endpoints } = await Cluster.start({ size: 1 })

test('a step with an effect costs one request, one command and no stored response', () => checkSteps(endpoints))

test('a sleep costs at most four commands', () => checkSleeps(endpoints))
