// Cases that a test file repeats for several variants, such as providers or languages.
import { test } from 'node:test'

import { rounds } from './cluster.js'

/**
 * Returns the function `test` for the cases of one of the `variants`, which must not outnumber the cases. With few
 * rounds, the cases take the variants in turn. With HOLDFAST_TEST_ROUNDS, each case runs in every variant.
 */
export function testOf(variant, variants) {
  let number = 0
  return (...words) => {
    if (rounds(0, 1) > 0 || variants[number++ % variants.length] === variant) test(...words)
  }
}
