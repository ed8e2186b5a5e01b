// Signatures, and the contracts of exported functions, as in a C header. This file is not served.
// `@type {Fn.name}` above a function refers to its entry here.

type Shape = import('./core/dom.js').Shape
type SessionLog = import('./core/session-log.js').SessionLog
type Parsed = ReturnType<typeof JSON.parse>

declare namespace Fn {
	// actions/action.js
	/** A disabled button can still get the focus, and then shows why it is disabled. */
	type actionButton = (label: Child, look: Look, onclick: () => unknown) => Shape
	type perform = (state: { isBusy: boolean, error: string }, run: () => Promise<string>) => Promise<boolean>
	type directAction = (id: string, label: Child, look: Look, run: () => Promise<string>) => Child[]
	/**
	 * The dialog follows its row, and reads it again before it acts. If the action's `basis` has changed, it asks once more.
	 * @param row As the screen shows it.
	 */
	type confirmAction = <Row>(row: Row, readAgain: () => Promise<Row | undefined>, describe: Describe<Row>) => void

	// actions/agent.js
	type confirmForAgent = (ns: string, agent: Agent, describe: Describe<Agent>) => void

	// actions/bulk.js
	/** @param path Of the agent. */
	type effectOf = (kind: TaskSelection['kind'], path: string) => Child[]
	type confirmBulk = (ns: string, agent: Agent, selection: TaskSelection) => void
	/** Nothing if there are no such tasks. */
	type bulkButton = (ns: string, agent: Agent, selection: TaskSelection, label: Child, style?: string) => Child
	/** For the heading of a card whose tasks are all selected. */
	type bulkLink = (ns: string, agent: Agent, selection: TaskSelection) => Child

	// actions/data.js
	type confirmDeletion = <Row extends { revision: number }>(path: string, name: string, row: Row, readAgain: () => Promise<Row | undefined>, describe: (row: Row) => Omit<Confirmation, 'run' | 'typed'>) => void

	// actions/task.js
	type confirmForTask = (ns: string, task: Task, describe: Describe<Task>) => void
	/** @param hasOutcomes The outcomes of its children, or its own, are stored in steps. */
	type taskButtons = (ns: string, task: Task, hasOutcomes: boolean) => Child

	// conversation/draft.js
	/** The parts of each answer, with the id of its first draft. */
	type answersIn = (drafts: Map<string, unknown[]>) => { id: string; parts: Part[] }[]

	// conversation/further-parts.js
	/** Undefined unless the event has further parts. Each refresh reads only the new ones. */
	type withFurtherParts = (ns: string, session: string, event: SessionEvent) => Message | null | undefined

	// conversation/message.js
	/** The first of these members that is a string. */
	type stringOf = (value: unknown, ...names: string[]) => string | undefined
	type statesOf = (state: string, isApproved?: unknown) => Badge[]
	type toolOf = (value: unknown, type: string) => Part[] | undefined
	type contentOf = (value: unknown, names: string[], kind?: TextPart['kind']) => Part[]
	/** @param value A message, a part, or a list of parts. @param kind Of its texts. */
	type partsOf = (value: unknown, kind?: TextPart['kind']) => Part[]
	/** Null if the event holds something else. */
	type messageOf = (event: SessionEvent, data: unknown) => Message | null

	// conversation/rows.js
	/** @param length Of the longest text that is shown. */
	type partRow = (part: Part, length: number, isPast?: boolean) => Child
	type bubble = (event: SessionEvent, row: EventRow, message: Message, isPast: boolean) => Shape
	type details = (event: SessionEvent, row: EventRow, summary: Child) => Shape
	type asData = (event: SessionEvent, row: EventRow, note?: string) => Shape
	/** @param isPast Later events are not loaded. */
	type eventRows = (ns: string, session: string, events: SessionEvent[], asJson: boolean, isPast: boolean) => Child[]
	type draftRows = (drafts: Map<string, unknown[]>, events: SessionEvent[]) => Child[]

	// core/access.js
	/** Forgets the token and returns to the form. The URL stays. */
	type askForToken = (refusal: string, needsTls?: boolean) => void
	/** @param right Such as `admin` or `write:shop`. @param key Of the item that it is needed for. */
	type may = (right: string, key?: string) => boolean

	// core/dom.js
	/** `h('a.button', { href }, 'Open')`. The properties are optional; `key` identifies an element among its siblings. */
	type h = (selector: string, first?: Props | Child, ...rest: Child[]) => Shape
	/** Escapes control characters and marks of direction. */
	type visible = (text: string, keepsLines?: boolean) => string
	/** For names that must be typed exactly: also escapes unclear spaces, and decomposed accents. */
	type exact = (name: string) => string
	/** Trims what the user has typed, and undoes `exact`. */
	type fromInput = (text: string) => string
	/** The text, and the ones that look the same. */
	type spellings = (text: string) => string[]
	type flatten = (child: Child, place: string, into: Map<string, Shape | string>) => Map<string, string | Shape>
	type setProps = (node: Element, before: Props, after: Props) => void
	/** A shape that was drawn before is skipped. Only `pre` keeps line breaks. */
	type patch = (parent: Mounted, child: Child, keepsLines?: boolean) => void
	/** Saves a file. Its type keeps the browser from displaying it. */
	type download = (name: string, contents: BlobPart) => void

	// core/format.js
	type isAhead = (time: string | null | undefined) => time is string
	/** The time of day, with the date unless it is today. */
	type clock = (time: string) => string

	// core/http.js
	/** Anything but a failed request is a bug, and is thrown on. */
	type asFailure = (error: unknown) => Failure
	/** One attempt. Throws a Failure unless the status is 2xx. */
	type send = (path: string, init?: Init) => Promise<Response>
	/**
	 * Repeats a write with one Idempotency-Key until it is answered. Its Failure says whether it may have been executed.
	 * @param fields Or their JSON.
	 * @param revision For If-Match.
	 */
	type write = (method: string, path: string, fields?: object | string, revision?: number) => Promise<Parsed>

	// core/json.js
	/** Parses an answer of the API. The members that hold a client's JSON become strings with its text. */
	type parseAnswer = (text: string) => Parsed

	// core/reads.js
	/** A read that outlasts an election. Without a leader, it reads the node's own copy. */
	type get = (path: string, params?: Params, init?: Init) => Promise<Response>
	/** A name is the first of all that begin with it. @param path Of a list. */
	type getNamed = (path: string, member: string, name: string, params?: Params) => Promise<Parsed>
	/** Joins the pages of a list. A cursor remains if there are too many. */
	type getAll = <Row>(path: string, params?: Params) => Promise<[Page<Row>, Response]>
	type readWith = <T>(key: string, fetch: () => Promise<[T, Response]>) => Reading<T>
	type read = <T>(path: string, params?: Params) => Reading<T>
	type readPage = <K extends keyof Rows>(kind: K, params?: Params, parent?: string) => List<Rows[K]>
	type readIn = <K extends keyof Rows>(ns: string, kind: K, params: Params) => List<Rows[K]>

	// core/route.js
	/** A parameter such as `task.status` belongs to `task`, and is dropped when that changes. */
	type linkWith = (changes: Params) => string

	// core/shell.js
	/** A flag that is true has no value; one that is false or null is left out. */
	type command = (ns: string | null, verb: string, operands?: string[], flags?: Params) => string

	// core/stream.js
	type readStream = (path: string, id: string, stop: AbortSignal, onFrame: (frame: Frame) => void) => Promise<void>
	/** Reconnects until it is stopped. Throws the Failure of a 4xx that will not pass. @param id Of the last event that the caller has. */
	type follow = (path: string, id: string, stop: AbortSignal, onFrame: (frame: Frame) => void) => Promise<void>

	// core/view.js
	/** State that lives as long as each drawing asks for it. */
	type keep = <T>(key: string, open: () => T, close?: (value: T) => void) => T
	/** Announces the text when it differs from that of the last drawing. */
	type announceChange = (key: string, text: string) => void

	// parts/chart.js
	type lineChart = (times: number[], series: Series[], marks: { at: number, text: string }[]) => Shape

	// parts/dialog.js
	type openDialog = (title: string, describe: () => Child, onClose?: () => void) => void

	// parts/panel.js
	/** @param param The parameter of the URL that opens it. @param mark Beside the title. */
	type panel = (param: string, title: string, mark: Child, ...body: Child[]) => Shape

	// parts/table.js
	type table = <Row>(rows: Row[], layout: Layout<Row>) => Shape
	type steady = <Row>(reading: ListState<Row>, id: (row: Row) => string) => { rows: Row[]; next: string | null | undefined; news: false | '' | Shape }
	/** One page of a list that the console holds whole. The cursor names the last row of the previous page. */
	type pageOf = <Row>(reading: ListState<Row>, size: number, nameOf: (row: Row, index: number) => string) => ListState<Row>
	/** A card with one page of a list. The cursor is in the URL. */
	type list = <Row>(title: string, reading: ListState<Row>, layout: ListLayout<Row>) => Shape

	// parts/value.js
	/** @param name Of the file, if it is downloaded. */
	type json = (name: string, text: string) => Shape

	// parts/widgets.js
	type heading = (title: Child, detail: Child, ...tools: Child[]) => Shape
	type card = (title: string, tools: Child, ...body: Child[]) => Shape
	type link = (screen: string, params: Params, text: Child) => Shape
	/** Names and values; those without a value are left out. */
	type facts = (pairs: [string, Child][]) => Shape
	type switcher = (style: string, label: string, choices: [Child, Params, boolean][]) => Shape
	/** @param options Values with their texts. */
	type choice = (label: string, name: string, value: string, options: string[][]) => Shape
	/** A text field for `filters`. */
	type filter = (label: string, name: string, value?: string) => Shape
	/** The first spelling of a filter's text that has matches, and links to the others that have. */
	type spelled = (param: string, probe: (text: string) => Outcome<Page<unknown>>, text?: string) => [string, Child]
	/** A form whose values become parameters of the screen. */
	type filters = (...fields: Child[]) => Shape
	/** The message of a task's error, with its line breaks. */
	type errorMessage = (error: { message?: string | null } | null | undefined, length?: number) => Child
	/** Each word is a block, so that no line ends within a flag. */
	type commandLine = (text: string) => Shape
	/** @param commands Those that would fill the screen. */
	type empty = (title: string, text: Child, ...commands: string[]) => Shape
	/** Why these lists may lack rows. A screen that speaks of all rows, or of none, must ask this. */
	type gapIn = (...sources: Outcome<Page<unknown>>[]) => string | false
	/** The claim that there is nothing, if the lists prove it. */
	type absence = (claim: Child, ...sources: Outcome<Page<unknown>>[]) => Child
	type callout = (tone: string, title: Child, ...body: Child[]) => Shape
	/** The data of a reading, or why there is none. That the node is gone is said once, at the top of the page. */
	type loaded = <T>(reading: Outcome<T>, describe: (data: T) => Child) => Child[]

	// screens/agent-summary.js
	type remedy = (ns: string, agent: Agent, reason: string) => Child
	type waitingCard = (route: Route, agent: Agent, reading: Reading<Summary>) => Shape
	/** @param revision Of the agent. */
	type failuresCard = (route: Route, agent: Agent, revision: number, reading: Reading<Summary>) => Shape
	/** @param revision At which the agent was read. */
	type agentSummary = (route: Route, agent: Agent, revision: number) => Child[]

	// screens/agent.js
	type tasks = (route: Route, agent: Agent, revision: number, status: Status) => Shape

	// screens/attention.js
	type firstFew = (all: Concern[], id: string) => Concern[]

	// screens/chooser.js
	type offers = (prefix: string) => Outcome<Page<{ name: string }>>
	/** @param screen To open in the chosen namespace. */
	type chooser = (ns: string, screen: string) => Shape

	// screens/find.js
	type fetchTasks = (ns: string, user_id: string) => Promise<[Page<Task>, Response]>
	type nothing = (ns: string, id: string, requests: Outcome<Page<unknown>>[]) => Child

	// screens/frame.js
	type sidebar = (screens: Section[], current: Section, ns: string) => Shape
	type outage = (cluster: Cluster | undefined, screen: Section) => Child
	type frame = (screens: Section[], screen: Section, route: Route, contents: Contents) => Shape

	// screens/items.js
	/** The row of an item without its value, which may be large: a key is the first of all that begin with it. */
	type readItem = (ns: string, key: string) => { reading: List<Item>; item?: Item }

	// screens/namespaces.js
	type readSorted = (sort: string, prefix: string, cursor?: string) => [ListState<Namespace>, Child?]

	// screens/overview.js
	type verdict = (cluster: Cluster) => ['good' | 'warn' | 'bad', string, string]

	// screens/rates.js
	type windows = <T>(rates: Rates, measure: (steps: RateStep[]) => T) => T[]
	type rate = (rates: Rates, unit_ms: number, countOf: (step: RateStep) => number) => number[]
	type figure = (rates: Rates, series: Series[], format?: (value: number) => string) => Shape

	// screens/requests.js
	/** The node sends its whole list, which is short. With `ns`, only the deletions of the session `query` match. */
	type readRequests = (kind: 'slow' | 'audit', query?: string, ns?: string) => ListState<LoggedRequest>

	// screens/session-panel.js
	type tasksOf = (ns: string, id: string, reading: List<Task>) => Shape
	type sessionPanel = (ns: string, session: Session, tasks: List<Task> | undefined) => Shape

	// screens/session.js
	/** @param readings Those that frames outdate. */
	type openLog = (path: string, at: number, readings: Reading<unknown>[]) => SessionLog
	type events = (route: Route, session: Session, readings: Reading<unknown>[]) => Child[]

	// screens/task-steps.js
	/** @param notes Those already read. */
	type fetchEntries = (path: string, notes: Map<string, FailureNote>) => Promise<[Steps, Response]>
	/** Whether the task has stored its children's outcomes, or its parent has stored this task's. A child's id is KEY-INDEX. */
	type hasStoredOutcomes = (ns: string, task: Task) => boolean

	// screens/task-words.js
	/** A task keeps its error after the wait, so the error's type alone is not enough. */
	type waitsForProvider = (task: Pick<Task, 'waiting' | 'error'>) => boolean

	// screens/task.js
	type step = (tone: string, text: Child, at: string | null, ...details: Child[]) => Shape
}
