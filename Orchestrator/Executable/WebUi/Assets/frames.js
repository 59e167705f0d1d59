/** Lines of logs, out of the frames that the server sends: kind, three zeros, length in big endian, the text. */
import { lines, pieces } from './server.js';
import { plain } from './words.js';

const Header = 8;
const Kinds = ['', 'out', 'error', 'problem'];

/** @returns lines {kind, text}; the output of a terminal has no frames, and is all of kind out */
export async function* frames(answer) {
    if (!answer.headers.get('Content-Type')?.includes('multiplexed')) {
        for await (const text of lines(answer)) yield { kind: 'out', text: plain(text) };
        return;
    }
    const decoder = new TextDecoder();
    let rest = new Uint8Array(0);
    for await (const piece of pieces(answer)) {
        rest = joined(rest, piece);
        let at = 0;
        while (rest.length - at >= Header) {
            const length = new DataView(rest.buffer, rest.byteOffset + at + 4).getUint32(0);
            if (rest.length - at - Header < length) break;
            const text = decoder.decode(rest.subarray(at + Header, at + Header + length));
            yield { kind: Kinds[rest[at]] ?? 'out', text: plain(text.replace(/\r?\n$/, '')) };
            at += Header + length;
        }
        rest = rest.subarray(at);
    }
}

function joined(first, second) {
    if (first.length === 0) return second;
    const all = new Uint8Array(first.length + second.length);
    all.set(first);
    all.set(second, first.length);
    return all;
}

const Prefix = 'com.docker.swarm.';

/** A line that was asked for with timestamps and details: when, whose, and what. */
export function parsed(text) {
    const [time, whose] = text.split(' ', 2);
    const names = Object.fromEntries((whose ?? '').split(',').map(pair => pair.replace(Prefix, '').split('=')));
    return {
        time,
        task: names['task.id'] ?? '',
        container: names['container.name'] ?? '',
        names,
        text: text.slice(time.length + (whose?.length ?? 0) + 2),
    };
}
