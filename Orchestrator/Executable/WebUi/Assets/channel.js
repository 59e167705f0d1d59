/** The browser's end of the protocol to a task. TaskFrame.cs and TaskChannel.cs define it. */
import { storedToken } from './signin.js';

export const Kind = { Data: 0, Stderr: 1, End: 2, Ready: 3, Exit: 4, Error: 5, Credit: 6, Resize: 7 };

const HeaderBytes = 5;
const MaxPayloadBytes = 64 * 1024 - HeaderBytes;
const WindowBytes = 1024 * 1024;

/** @param {Uint8Array} payload */
const costOf = payload => payload.length + 64;

/** @type {(bytes: Uint8Array, offset?: number) => number} */
const numberOf = (bytes, offset = 0) => new DataView(bytes.buffer, bytes.byteOffset).getInt32(offset);

/** @param {number} number */
const bytesOf = number => Uint8Array.of(number >>> 24, number >>> 16, number >>> 8, number);

export class TaskChannel {
    #socket;
    #receive;
    #unparsed = new Uint8Array();
    /** @type {Uint8Array[]} */
    #unsent = [];
    /** @type {Uint8Array | null} */
    #size = null;
    #credit = WindowBytes;
    #consumed = 0;
    /** @type {(code: number) => void} */
    #resolve = () => {};
    /** @type {(error: Error) => void} */
    #reject = () => {};

    /**
     * @param {URL} url
     * @param {object} request
     * @param {(frame: {kind: number, payload: Uint8Array}, consumed: () => void) => void} receive gets the output; the
     *   node sends more only as frames are reported consumed
     */
    constructor(url, request, receive) {
        this.#receive = receive;
        /** @type {Promise<number>} the exit code */
        this.exit = new Promise((resolve, reject) => {
            this.#resolve = resolve;
            this.#reject = reject;
        });
        this.#socket = new WebSocket(url.href.replace(/^http/, 'ws'), ['swarmnet.task.v1', `bearer.${storedToken()}`]);
        this.#socket.binaryType = 'arraybuffer';
        this.#socket.onopen = () => {
            this.#socket.send(JSON.stringify(request));
            this.#flush();
        };
        this.#socket.onmessage = event => this.#parse(new Uint8Array(event.data));
        this.#socket.onclose = () => this.#reject(new Error('the connection was lost'));
    }

    /** @param {Uint8Array} data */
    write(data) {
        for (let at = 0; at < data.length; at += MaxPayloadBytes)
            this.#unsent.push(data.subarray(at, at + MaxPayloadBytes));
        this.#flush();
    }

    /**
     * @param {number} columns
     * @param {number} rows
     */
    resize(columns, rows) {
        this.#size = bytesOf((columns << 16) | rows);
        this.#flush();
    }

    close() {
        this.#socket.close();
    }

    #flush() {
        if (this.#socket.readyState !== WebSocket.OPEN) return;
        if (this.#size) this.#send(Kind.Resize, this.#size);
        this.#size = null;
        while (this.#unsent.length > 0 && costOf(this.#unsent[0]) <= this.#credit) {
            const [payload] = this.#unsent.splice(0, 1);
            this.#credit -= costOf(payload);
            this.#send(Kind.Data, payload);
        }
    }

    /**
     * @param {number} kind
     * @param {Uint8Array} payload
     */
    #send(kind, payload) {
        if (this.#socket.readyState === WebSocket.OPEN)
            this.#socket.send(Uint8Array.from([kind, ...bytesOf(payload.length), ...payload]));
    }

    /** @param {Uint8Array} message any part of the byte stream */
    #parse(message) {
        let bytes = new Uint8Array(this.#unparsed.length + message.length);
        bytes.set(this.#unparsed);
        bytes.set(message, this.#unparsed.length);
        while (bytes.length >= HeaderBytes && bytes.length >= HeaderBytes + numberOf(bytes, 1)) {
            const end = HeaderBytes + numberOf(bytes, 1);
            this.#accept(bytes[0], bytes.subarray(HeaderBytes, end));
            bytes = bytes.subarray(end);
        }
        this.#unparsed = bytes;
    }

    /**
     * @param {number} kind
     * @param {Uint8Array} payload
     */
    #accept(kind, payload) {
        if (kind === Kind.Credit) {
            this.#credit += numberOf(payload);
            this.#flush();
        } else if (kind === Kind.Exit) {
            this.#resolve(numberOf(payload));
            this.close();
        } else if (kind === Kind.Error) {
            this.#reject(new Error(new TextDecoder().decode(payload.subarray(1))));
            this.close();
        } else {
            this.#receive({ kind, payload }, () => this.#consume(payload));
        }
    }

    /** @param {Uint8Array} payload */
    #consume(payload) {
        this.#consumed += costOf(payload);
        if (this.#consumed < WindowBytes / 4) return;
        this.#send(Kind.Credit, bytesOf(this.#consumed));
        this.#consumed = 0;
    }
}
