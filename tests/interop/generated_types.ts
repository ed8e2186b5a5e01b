// Compiles only if the types that are generated from the OpenAPI document are usable.
import type { components, operations } from './holdfast.js';

type Schemas = components['schemas'];

// What is always in a response needs no check for undefined.
export const read = (task: Schemas['Task'], session: Schemas['Session'], event: Schemas['Event']): number =>
    task.epoch + task.id.length + session.last_seq + Object.keys(session.state).length + event.seq;
export const explain = (problem: Schemas['Problem']): unknown[] =>
    [problem.epoch, problem.parts, problem.needs, problem.task_id, problem.holder, problem.address];

// A request needs only its required fields, and free objects accept any member.
export const task: Schemas['NewTask'] = { agent_id: 'a' };
export const schedule: Schemas['ScheduleFields'] = { cron: '@daily', task: { agent_id: 'a' } };
export const poll: Schemas['PollRequest'] = { epoch: 1, holding: { t1: 2 } };
export const patch: Schemas['SessionPatch'] = { state: { step: [1] }, metadata: { old: null } };
export const headers: operations['createTasks']['parameters']['header'] = {
    'Idempotency-Key': 'k',
    'Task-Epoch': 't1=2',
};

// @ts-expect-error A task needs an agent.
export const incomplete: Schemas['NewTask'] = {};
// @ts-expect-error There is no such status.
export const misspelled: Schemas['TaskStatus'] = 'done';
