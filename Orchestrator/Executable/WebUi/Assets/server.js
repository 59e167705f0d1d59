/** All that the page asks of its server. */
import { pinNamespace, scoped } from './scope.js';
import { askToSignIn, base, storedToken } from './signin.js';
import { redraw } from './view.js';

/** Why there is no answer, or no more of it, in words for people. The status is the server's, if it had one. */
export class Refusal extends Error {
    constructor(message, status) {
        super(message);
        this.status = status;
    }
}

/**
 * What this browser may do, and which host answers. A token of `swarmnet ui` has no user.
 * @type {{LooksOnly: boolean, ExpiresAt: string, Node: string, User?: string, Permissions?: string[],
 *   ClusterPermissions?: string[]}}
 */
export const session = { LooksOnly: true, ExpiresAt: '', Node: '' };

/**
 * Whether the server would allow it in this namespace. Denied requests fill the audit log, so views check first.
 * @param {string} permission such as `update service`
 */
export const can = permission => session.Permissions?.includes(permission) ?? false;

export const canDeploy = () => can('create service') || can('update service');

export const lacks = permission => `You lack the permission “${permission}”.`;

/** How far the server's clock is ahead, in milliseconds. */
let ahead = 0;

/** The time by the server's clock, by which all times of the cluster are. */
export function now() {
    return Date.now() + ahead;
}

export async function openSession() {
    const answer = await ask('session');
    const time = Date.parse(answer.headers.get('Date'));
    // The header has whole seconds.
    ahead = Math.abs(time - Date.now()) > 3000 ? time - Date.now() : 0;
    const next = await answer.json();
    // Tabs share the token, and another tab may have signed in as someone else.
    if (session.Node && next.User !== session.User) location.reload();
    Object.assign(session, next);
    if (next.User) pinNamespace(next.Namespace);
    redraw();
}

/**
 * @param path from the page's folder on
 * @param question names and values that come behind it; those without a value are left out
 * @param options those of fetch; unscoped: the request selects no namespace
 */
export async function ask(path, question = {}, options = {}) {
    const address = new URL(options.unscoped ? path : scoped(path), base);
    for (const [name, value] of Object.entries(question))
        if (value !== undefined && value !== null && value !== '' && value !== false)
            address.searchParams.set(name, value === true ? '1' : value);
    const answer = await fetch(address, {
        ...options,
        headers: { ...options.headers, Authorization: `Bearer ${storedToken()}` },
    }).catch(lost('the server cannot be reached'));
    if (answer.ok) return answer;
    // Several answers may say so; the first one takes the token away.
    if (answer.status === 401) askToSignIn(storedToken() && 'The token has expired or was revoked.');
    // The user's roles have changed since the session was read.
    if (answer.status === 403 && session.User && path !== 'session') await openSession().catch(() => {});
    throw new Refusal(await reasonOf(answer), answer.status);
}

/** A browser says only that something with the network went wrong. */
function lost(words) {
    return error => {
        throw error instanceof TypeError ? new Refusal(words) : error;
    };
}

async function reasonOf(answer) {
    const text = await answer.text();
    try {
        return JSON.parse(text).message ?? text;
    } catch {
        return text && text.length < 300 && !text.startsWith('<') ? text : `HTTP error ${answer.status}`;
    }
}

export async function read(path, question, options) {
    return await (await ask(path, question, options)).json();
}

/** Pieces of an answer's body as they come. */
export async function* pieces(answer) {
    const reader = answer.body.getReader();
    try {
        while (true) {
            const { done, value } = await reader.read().catch(lost('the connection was lost'));
            if (done) return;
            yield value;
        }
    } finally {
        await reader.cancel().catch(() => {});
    }
}

/** Lines of text, without their ends. */
export async function* lines(answer) {
    const decoder = new TextDecoder();
    let rest = '';
    for await (const piece of pieces(answer)) {
        // Only the new text is searched: a large cluster's first line has megabytes.
        const parts = decoder.decode(piece, { stream: true }).split('\n');
        parts[0] = rest + parts[0];
        rest = parts.pop();
        yield* parts;
    }
    if (rest) yield rest;
}

/**
 * Runs a command of swarmnet at the server: yields {Out}, {Error} and at last {ExitCode, Plan}.
 * @param files blobs by name, all that it finds in its folder
 * @param mode {DryRun: true}, or the {Plan} that a dry run has returned
 */
export async function* run(command, files, mode, signal) {
    const contents = await Promise.all([...files].map(async ([name, blob]) => [name, await base64(blob)]));
    const answer = await ask(
        'run',
        {},
        {
            method: 'POST',
            signal,
            headers: { 'Content-Type': 'application/json' },
            body: JSON.stringify({ Arguments: command, Files: Object.fromEntries(contents), ...mode }),
        },
    );
    for await (const line of lines(answer)) if (line) yield JSON.parse(line);
}

function base64(blob) {
    return new Promise((resolve, reject) => {
        const reader = new FileReader();
        reader.onload = () => resolve(reader.result.split(',')[1] ?? '');
        reader.onerror = () => reject(reader.error);
        reader.readAsDataURL(blob);
    });
}
