/** Runs a dialog's command: first as the manager's dry run, and then only if that plan still holds. */
import { Refusal, run } from './server.js';

/** @typedef {{text: string, kind: string | null}} Part of a command's output */
/** @typedef {(paths: string[]) => Promise<boolean>} AddFiles */
/** @typedef {{command: string[], files: Map<string, Blob>, addFiles?: AddFiles}} Input */

/** Milliseconds without typing before a dry run starts. */
const TypingPause = 300;

export class Preview {
    /** @type {Part[]} */
    output = [];
    /** Identifies the plan that is shown; '' while there is none. */
    plan = '';
    /** Why the dry run could not be made. A refusal by the command is part of the output. */
    problem = '';
    isPending = false;
    #stop = new AbortController();
    #changed;

    /** @param {() => void} changed */
    constructor(changed) {
        this.#changed = changed;
    }

    /** The plan that is shown belongs to other values from now on. */
    clear() {
        this.#stop.abort();
        this.#stop = new AbortController();
        Object.assign(this, { output: [], plan: '', problem: '', isPending: false });
    }

    /**
     * @param {Input} input
     * @param {boolean} [waitsForTyping]
     */
    async load(input, waitsForTyping = false) {
        this.clear();
        const { signal } = this.#stop;
        this.isPending = true;
        if (waitsForTyping) await new Promise(resolve => setTimeout(resolve, TypingPause));
        /** @type {Part[]} */
        const output = [];
        const end = await dryRun(input, output, signal).catch(error => ({ error }));
        if (signal.aborted) return;
        this.problem = 'error' in end ? end.error.message : '';
        Object.assign(this, { output, plan: ('Plan' in end && end.Plan) || '', isPending: false });
        this.#changed();
    }
}

/**
 * Each round can reveal more files, as an included Compose file does. It ends because no file is added twice.
 * @param {Input} input
 * @param {Part[]} output
 * @param {AbortSignal} signal
 */
async function dryRun({ command, files, addFiles }, output, signal) {
    for (;;) {
        const end = await collect(run(command, files, { DryRun: true }, signal), output);
        if (!(await addFiles?.(end.Wanted ?? []))) return end;
        output.length = 0;
    }
}

/**
 * Runs the command if its dry run still has that plan.
 * @param {Input} input
 * @param {string} plan
 * @param {Part[]} output receives what the command prints
 * @param {AbortSignal} signal
 * @param {() => void} changed
 * @returns {Promise<{state: 'done' | 'failed' | 'outdated' | 'unknown', message: string}>}
 */
export async function apply({ command, files }, plan, output, signal, changed) {
    try {
        const { ExitCode: code } = await collect(run(command, files, { Plan: plan }, signal), output, changed);
        if (code === 0) return { state: 'done', message: 'Done.' };
        return { state: 'failed', message: `The command failed with exit code ${code}.` };
    } catch (error) {
        const { status, message } = /** @type {{status?: number, message: string}} */ (error);
        if (status === 409) return { state: 'outdated', message };
        // A proxy responds with 502 or 504 when it has lost the manager.
        if (status && status !== 502 && status !== 504)
            return { state: 'failed', message: `The command failed: ${message}` };
        return {
            state: 'unknown',
            message: 'The connection was lost, so the outcome is unknown. A change that has started continues.',
        };
    }
}

/**
 * @param {AsyncIterable<any>} parts
 * @param {Part[]} output
 * @returns {Promise<{ExitCode: number, Plan?: string, Wanted?: string[]}>}
 */
async function collect(parts, output, changed = () => {}) {
    for await (const part of parts) {
        if (part.ExitCode !== undefined) return part;
        output.push({ text: part.Out ?? part.Error, kind: part.Error === undefined ? null : kindOf(part.Error) });
        changed();
    }
    throw new Refusal('the connection was lost', undefined);
}

/**
 * Standard error also carries the progress.
 * @param {string} text
 */
const kindOf = text => (/^Error/m.test(text) ? 'bad' : /(^|: )warning: /im.test(text) ? 'warn' : 'soft');
