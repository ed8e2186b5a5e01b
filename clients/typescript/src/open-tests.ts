// Keeps the clients that the environment configures away from their cluster while a test has its own namespace.
import { InvalidArgument } from './errors.js'

type Variables = Readonly<Record<string, string | undefined>>

// An application and its tests may load different copies of the package.
const OPEN_TESTS = Symbol.for('holdfast-client.open-tests')

/** The `env` of each test client that has not been closed. */
export const openTests = (): Set<Variables> =>
  ((globalThis as { [OPEN_TESTS]?: Set<Variables> })[OPEN_TESTS] ??= new Set())

/** For a client that is created now. The result throws during a test, unless the variables were an open test's. */
export function guardAgainstTests(): (endpoint: string) => void {
  const { HOLDFAST_ENDPOINTS: endpoints, HOLDFAST_NAMESPACE: namespace } = process.env
  const tests = openTests()
  const isOwn = (test: Variables): boolean =>
    test['HOLDFAST_ENDPOINTS'] === endpoints && test['HOLDFAST_NAMESPACE'] === namespace
  return (endpoint) => {
    if (tests.size === 0 || [...tests].some(isOwn)) return
    throw new InvalidArgument(
      'options.endpoints',
      `is missing, so this client would use ${endpoint} during a test: use the test's client, ` +
        'create this one during the test after Object.assign(process.env, hf.env), or pass endpoints',
    )
  }
}
