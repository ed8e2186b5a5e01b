// The types that several modules share. This file is not served.
import type { components } from '../../clients/typescript/src/schema.js'

type Api = components['schemas']
type With<Row, Members> = Omit<Row, keyof Members> & Members

// What the API sends. JSON that clients have written arrives as its text (core/json.js).
declare global {
	type Page<Row> = { items: Row[]; next_cursor?: string | null; total?: number; missing?: string[] }
	type Caller = Api['Caller']
	type Cluster = Api['Cluster']
	type Member = Api['Member']
	type Namespace = Api['Namespace']
	type Item = Api['ItemRow']
	type Schedule = Api['Schedule']
	type Instance = Api['Instance']
	type Agent = Api['Agent']
	/** The namespace is there only in the list of all namespaces. */
	type RankedAgent = Agent & { namespace?: string }
	type Problem = Partial<Api['Problem']>
	type Session = With<Api['SessionRow'], { state?: string }>
	type SessionEvent = With<Api['Event'], { data: string }>
	type Task = With<Api['Task'], { payload?: string; progress?: string; result?: string }>
	type StepRecord = With<Api['StepRecord'], { value?: string }>
	type Status = Task['status']
	type Attempt = NonNullable<Task['attempts']>[number]
	type Summary = Api['AgentSummary']
	type WaitingGroup = Summary['waiting']['items'][number]
	type FailureGroup = Summary['failures']['items'][number]
	type LoggedRequest = With<Required<Api['RecordedRequest']>, { waits: Record<string, number> }>
	/** The rows of each list, by the last segment of its path. */
	type Rows = {
		agents: RankedAgent
		instances: Instance
		items: Item
		namespaces: Namespace
		schedules: Schedule
		sessions: Session
		tasks: Task
	}
	type Rates = Api['Rates']
	type RateStep = Rates['steps'][number]
}

// core/
declare global {
	/** What describes a part of the page. A string is always text. */
	type Child = import('./core/dom.js').Shape | string | number | false | null | undefined | Child[]
	type Props = Record<string, string | number | boolean | null | undefined | ((event: never) => unknown)>
	/** A node of the document, with the shape that it was last drawn from. */
	type Mounted = { node: Element | Text; shape?: import('./core/dom.js').Shape; children: Map<string, Mounted> }
	type Params = Record<string, string | number | boolean | null | undefined>
	type Init = RequestInit & { headers?: Values }
	type Values = Record<string, string>
	type Route = { screen: string; ns: string; params: Record<string, string | undefined> }
	type Failure = import('./core/http.js').Failure
	type Outcome<T> = { data?: T; failure?: Failure }
	type Reading<T> = import('./core/reads.js').Reading<T>
	type List<Row> = Reading<Page<Row>>
	type Frame = { type: string; data: string; id?: string }

	interface LogObserver {
		isEndInView(): boolean
		/** Called before the log changes. Besides those of frames, the types are `list`, and `end` for a refused stream. */
		onFrame(type: string, event?: SessionEvent): void
	}
}

// parts/
declare global {
	/** A tone is a class of styles/base.css. A value of null is a gap in the line. */
	type Series = { tone: string; name: string; values: (number | null)[] }
	/** The style is `number`, `action`, `short` (not wrapped), `wide`, or for a minimum width `word`, `name` or `id`. A column that is false is left out. */
	type Column<Row> = [title: string, cell: (row: Row) => Child, style?: string] | false
	type ListState<Row> = Pick<List<Row>, 'key' | 'data' | 'failure' | 'changes'>

	interface Layout<Row> {
		id: (row: Row) => string
		columns: Column<Row>[]
		/** The id of the row that is open. */
		selected?: string
		/** `slim` stays a table in a narrow card. */
		style?: string
	}

	interface ListLayout<Row> extends Layout<Row> {
		/** Shown if the list is empty. */
		none: Child
		tools?: Child
	}
}

// actions/
declare global {
	/** Of a button. `key` is the item that the right is needed for, and `name` is for screen readers. */
	type Look = { right: string; key?: string; style?: string; name?: string }

	/** Gets the current row, and the fields that the user has edited. */
	type Describe<Row> = (row: Row, edits: Partial<Values>) => Confirmation

	interface Confirmation {
		title: string
		ns: string | null
		/** The paragraphs that say what the request does. */
		text: Child[]
		/** The label of the button. */
		verb: string
		command: string
		/** Returns the report of its success, or throws a Failure. After a 412, the dialog asks again. */
		run: () => Promise<string>
		/** The facts that the user agrees to, compared as JSON. If they change, the dialog asks again. */
		basis?: unknown
		/** Why the action is no longer possible. */
		obstacle?: string | null
		fields?: Child
		/** What the user has to type, for an action that is hard to undo. */
		typed?: string
		/** Makes the button red, as `typed` does. */
		isHarmful?: boolean
		progress?: Child
		/** Also called when the dialog is closed. */
		stop?: () => void
	}

	interface TaskSelection {
		kind: 'retry' | 'cancel' | 'purge'
		status: Status
		total: number
		/** The revision at which the total was read. */
		revision: number
		/** The type of error; empty for errors without one. */
		error?: string
		/** There may be more than the total. */
		isPartial?: boolean
	}
}

// conversation/
declare global {
	type Badge = [tone: string, label: string]
	type TextPart = { kind: 'text' | 'reasoning' | 'error'; text: string }
	type ToolPart = { kind: 'tool'; id?: string; name: string; states: Badge[] }
	/** A file, a source or a part of an application's own type. `image` is a data: URL. */
	type OtherPart = { kind: 'other'; label: string; text?: string; image?: string }
	type Part = TextPart | ToolPart | OtherPart

	interface Message {
		/** Events with the same id are versions of one message. */
		id?: string
		role: string
		parts: Part[]
		/** How it ended, unless it is complete. */
		ending?: string
	}

	/** What is known about an event. Events do not change, so each is parsed once. */
	interface EventRow {
		message: Message | null
		isError: boolean
		/** The ids of messages. */
		removes: string[]
		isOpen?: boolean
		isWhole?: boolean
		drawn?: { message?: Message | null; note?: string; isPast: boolean; shape: Child }
	}
}

// screens/
declare global {
	/** What the clients store about one failed execution of a step. */
	type FailureNote = { step?: string; error?: StepRecord['error']; final?: boolean; discarded?: boolean }
	type StepEntry = StepRecord & { failures: (StepRecord & FailureNote)[]; isMissing?: boolean }
	type Steps = { entries: StepEntry[]; failures: number; hasOutcomes: boolean }
	type Contents = { main: Child; panel?: Child }
	type Concern = { id: string; tone: string; text: Child; remedy?: Child }

	/** A screen. The name Screen is the browser's. */
	interface Section {
		name: 'overview' | 'namespaces' | 'requests' | 'agents' | 'sessions' | 'items' | 'find'
		title: string
		/** `read` is for the chosen namespace. */
		right: string
		describe: (route: Route) => Contents
	}
}
