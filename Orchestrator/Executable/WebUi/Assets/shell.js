/** Joins xterm.js to a command in a task. This module and the library load when the first terminal opens. */
import { Kind, TaskChannel } from './channel.js';
import { scoped } from './scope.js';
import { ask } from './server.js';
import { base } from './signin.js';

/** @param {string} name */
const vendored = name => new URL(`vendor/${name}`, base).href;

/** @type {Promise<any[]> | null} */
let library = null;

/**
 * @param {HTMLElement} element
 * @param {{task: string, container: string}} target the task's id, and a container name or '' for the main one
 * @param {string[]} command
 * @param {() => void} started
 * @param {AbortSignal} signal ends the command, and removes the terminal
 * @returns {Promise<number>} the exit code
 */
export async function runShell(element, { task, container }, command, started, signal) {
    const path = `api/swarmnet/v1/tasks/${encodeURIComponent(task)}/exec`;
    const query = container ? `?container=${encodeURIComponent(container)}` : '';
    library ??= load();
    // A browser hides why a WebSocket was refused, so a plain request goes first.
    const [[{ Terminal }, { FitAddon }]] = await Promise.all([library, ask(path, { container })]);
    signal.throwIfAborted();

    const terminal = new Terminal({
        fontFamily: getComputedStyle(element).getPropertyValue('--mono'),
        fontSize: 13,
        scrollback: 5000,
    });
    const fit = new FitAddon();
    terminal.loadAddon(fit);
    withAdoptedStyles(() => terminal.open(element), signal);
    fit.fit();
    terminal.focus();
    const sizes = new ResizeObserver(() => fit.fit());
    sizes.observe(element);

    const request = { Cmd: command, Stdin: true, Tty: true, Columns: terminal.cols, Rows: terminal.rows };
    const channel = new TaskChannel(new URL(scoped(path) + query, base), request, (frame, consumed) => {
        if (frame.kind === Kind.Ready) started();
        terminal.write(frame.payload, consumed);
    });
    const encoder = new TextEncoder();
    terminal.onData((/** @type {string} */ text) => channel.write(encoder.encode(text)));
    terminal.onBinary((/** @type {string} */ bytes) => channel.write(Uint8Array.from(bytes, one => one.charCodeAt(0))));
    terminal.onResize(() => channel.resize(terminal.cols, terminal.rows));
    signal.addEventListener('abort', () => {
        channel.close();
        sizes.disconnect();
        terminal.dispose();
    });
    return await channel.exit;
}

function load() {
    // xterm.js sets true colours through style attributes, which the content security policy blocks.
    /** @type {(this: HTMLElement, name: string, value: string) => void} */
    HTMLSpanElement.prototype.setAttribute = function (name, value) {
        if (name === 'style') this.style.cssText = value;
        else Element.prototype.setAttribute.call(this, name, value);
    };
    const style = new Promise((onload, onerror) => {
        const link = document.createElement('link');
        document.head.append(Object.assign(link, { rel: 'stylesheet', href: vendored('xterm.css'), onload, onerror }));
    });
    return Promise.all([import(vendored('xterm.js')), import(vendored('addon-fit.js')), style]).catch(() => {
        library = null;
        throw new Error('its files cannot be loaded; reload the page');
    });
}

/**
 * The content security policy blocks the style elements that xterm.js creates, but allows constructed style sheets.
 * @param {() => void} action its style elements are replaced by such sheets
 * @param {AbortSignal} signal removes the sheets
 */
function withAdoptedStyles(action, signal) {
    const create = document.createElement.bind(document);
    /** @param {string} tag */
    function createElement(tag) {
        if (tag !== 'style') return create(tag);
        const sheet = new CSSStyleSheet();
        document.adoptedStyleSheets = [...document.adoptedStyleSheets, sheet];
        signal.addEventListener('abort', () => {
            document.adoptedStyleSheets = document.adoptedStyleSheets.filter(other => other !== sheet);
        });
        return Object.defineProperty(create('template'), 'textContent', { set: text => sheet.replaceSync(text) });
    }
    Object.defineProperty(document, 'createElement', { value: createElement, configurable: true });
    try {
        action();
    } finally {
        Reflect.deleteProperty(document, 'createElement');
    }
}
