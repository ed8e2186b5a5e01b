// Accounts, the login, and the short-lived JWTs that let a page read its user's chats directly from the nodes.
import { createPrivateKey, randomUUID, scrypt, timingSafeEqual } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { Router } from 'express'
import session from 'express-session'
import { HoldfastStore } from 'holdfast-client/express-session'
import { SignJWT } from 'jose'

const { JWT_KEY, COOKIE_SECRET, PAGE_ENDPOINTS } = process.env
const key = createPrivateKey(readFileSync(JWT_KEY))

export function refuse(status, message) {
  throw Object.assign(new Error(message), { status })
}

export function login(hf) {
  // Only an existing account has an id. If it was stored without one, its name is its id.
  async function accountOf(name) {
    const key = `accounts/${name}`
    const item = await hf.items.get(key)
    return { name, key, ...(item && { id: name, revision: item.revision, ...item.value }) }
  }

  const router = Router()
  const cookie = { sameSite: 'strict', secure: 'auto', maxAge: 7 * 24 * 3600_000 }
  const store = new HoldfastStore(hf, { userIdOf: ({ user }) => user })
  router.use(session({ store, cookie, secret: COOKIE_SECRET, resave: false, saveUninitialized: false }))

  // The first login with a name creates the account. A name can be taken again, but an id is never reused, so the
  // JWT of a deleted account cannot read the next account's chats.
  router.post('/login', async (req, res) => {
    const { name, password } = req.body ?? {}
    if (typeof name !== 'string' || !/^\w{1,32}$/.test(name)) refuse(400, 'A name has 1 to 32 of a-z, 0-9 and _.')
    if (typeof password !== 'string' || password.length < 8) refuse(400, 'A password has at least 8 characters.')
    const account = await accountOf(name.toLowerCase())
    const { id = randomUUID(), salt = randomUUID() } = account
    const hash = await promisify(scrypt)(password, salt, 32)
    const options = { user_id: id, if_none_match: '*' } // Erasing the user deletes the account too.
    if (!account.id) await hf.items.put(account.key, { id, salt, hash: hash.toString('hex') }, options)
    else if (!timingSafeEqual(hash, Buffer.from(account.hash, 'hex'))) refuse(403, 'The password is wrong.')
    await promisify(req.session.regenerate).call(req.session)
    Object.assign(req.session, { user: id, name: account.name })
    res.json({})
  })

  // All tabs share the cookie. A page names the user whom it shows, so that it cannot act for the next one.
  router.use((req, res, next) => {
    const shown = req.get('Chat-User')
    if (shown !== undefined && shown !== req.session.user) refuse(401, 'This page belongs to another sign-in.')
    next()
  })

  router.post('/logout', (req, res, next) => req.session.destroy((error) => (error ? next(error) : res.json({}))))

  router.use(async (req, res, next) => {
    const { user, name = user } = req.session
    req.account = user && (await accountOf(name))
    req.user = user && req.account.id === user ? user : refuse(401, 'Please sign in.')
    next()
  })

  router.get('/me', async ({ user, account: { name } }, res) => {
    const jwt = new SignJWT({ iss: 'chat', aud: 'chat', sub: user }).setProtectedHeader({ alg: 'EdDSA' })
    const token = await jwt.setExpirationTime('5m').sign(key)
    res.json({ user, name, token, endpoints: PAGE_ENDPOINTS, namespace: hf.namespace })
  })
  return router
}
