/** What running tasks use: all nodes are asked, so only while somebody looks, and seldom in a large cluster. */
import { can, read } from './server.js';
import { redraw } from './view.js';

const Pause = 4_000;

/** An answer that takes long is not asked for more than a tenth of the time. */
const Share = 10;

/** By task: {nanoCpus (of a second; null: not known yet), memory, processes, …}. By node their sums. */
export const usage = { tasks: new Map(), nodes: new Map(), problem: '' };

let wanted = 0;
let isAsked = false;
let before = new Map();

/** For attach: as long as the element is there, somebody looks. */
export function needsUsage() {
    wanted++;
    if (!isAsked) ask();
    return () => wanted--;
}

async function ask() {
    isAsked = true;
    let first = before.size === 0;
    while (wanted > 0) {
        const began = performance.now();
        if (!document.hidden && can('read usage'))
            try {
                take(await read('api/swarmnet/v1/usage'));
                usage.problem = '';
            } catch (error) {
                Object.assign(usage, { tasks: new Map(), nodes: new Map(), problem: error.message });
            }
        redraw();
        const took = performance.now() - began;
        await new Promise(resolve => setTimeout(resolve, first ? 1_000 : Math.max(Pause, took * Share)));
        first = false;
    }
    before = new Map();
    isAsked = false;
}

function take(answer) {
    const next = new Map();
    usage.tasks = new Map();
    usage.nodes = new Map();
    for (const task of answer.Tasks) {
        if (!task.Use) continue;
        const use = task.Use;
        const time = Date.parse(use.ReadAt);
        const last = before.get(task.ID);
        const amounts = {
            nanoCpus:
                last && time > last.time
                    ? (Math.max(0, use.CPUNanoseconds - last.cpu) / (time - last.time)) * 1000
                    : (last?.nanoCpus ?? null),
            memory: use.MemoryBytes,
            processes: use.Processes,
            limit: task.Limit,
            reserved: task.Reserved,
            received: use.ReceivedBytes,
            sent: use.SentBytes,
            read: use.ReadBytes,
            written: use.WrittenBytes,
        };
        next.set(task.ID, { time, cpu: use.CPUNanoseconds, nanoCpus: amounts.nanoCpus });
        usage.tasks.set(task.ID, amounts);
        const node = usage.nodes.get(task.NodeID) ?? { nanoCpus: null, memory: 0 };
        node.memory += amounts.memory;
        if (amounts.nanoCpus !== null) node.nanoCpus = (node.nanoCpus ?? 0) + amounts.nanoCpus;
        usage.nodes.set(task.NodeID, node);
    }
    before = next;
}
