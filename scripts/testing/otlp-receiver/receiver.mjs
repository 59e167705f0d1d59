// An OTLP receiver for tests. It decodes requests with OpenTelemetry's own code, generated from opentelemetry-proto.
// It listens on a free loopback port and prints its URL. Then it prints each log record as a line of JSON.
// Its first response says that it is unavailable. Usage: receiver.mjs grpc|http/protobuf
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';

const require = createRequire(new URL('../../../artifacts/otlp-receiver/', import.meta.url));
const grpc = require('@grpc/grpc-js');
// Releases after 0.214 lack the generated decoder for logs.
const definitions = require('@opentelemetry/otlp-transformer/build/src/generated/root.js');
const { ExportLogsServiceRequest: Request, ExportLogsServiceResponse: Response } =
    definitions.opentelemetry.proto.collector.logs.v1;

let requests = 0;

const valuesOf = attributes => Object.fromEntries(attributes.map(({ key, value }) => [key, value.stringValue]));

/** Returns the response, or null if the request is to be retried. The line "reject" counts as rejected. */
function receive(bytes, authorization) {
    if (++requests === 1) return null;
    let rejectedLogRecords = 0;
    const request = Request.toObject(Request.decode(bytes), { longs: String, enums: String, arrays: true });
    for (const { resource, scopeLogs } of request.resourceLogs)
        for (const { body, attributes, ...record } of scopeLogs.flatMap(scope => scope.logRecords)) {
            if (body.stringValue === 'reject') rejectedLogRecords++;
            const fields = { ...valuesOf(resource.attributes), ...valuesOf(attributes), ...record };
            process.stdout.write(`${JSON.stringify({ body: body.stringValue, authorization, ...fields })}\n`);
        }
    const partialSuccess = rejectedLogRecords > 0 ? { rejectedLogRecords, errorMessage: 'unwanted' } : null;
    return Buffer.from(Response.encode({ partialSuccess }).finish());
}

async function serveHttp() {
    const server = createServer(async (request, response) => {
        const isOtlp = request.url === '/v1/logs' && request.headers['content-type'] === 'application/x-protobuf';
        const reply = isOtlp && receive(await buffer(request), request.headers.authorization);
        response.writeHead(reply ? 200 : 503, { 'content-type': 'application/x-protobuf' }).end(reply || '');
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    return server.address().port;
}

function serveGrpc() {
    const server = new grpc.Server();
    const unchanged = bytes => bytes;
    const method = {
        path: '/opentelemetry.proto.collector.logs.v1.LogsService/Export',
        requestDeserialize: unchanged,
        responseSerialize: unchanged,
    };
    const handler = (call, respond) => {
        const reply = receive(call.request, call.metadata.get('authorization')[0]);
        respond(reply ? null : { code: grpc.status.UNAVAILABLE }, reply);
    };
    server.addService({ Export: method }, { Export: handler });
    return promisify(server.bindAsync.bind(server))('127.0.0.1:0', grpc.ServerCredentials.createInsecure());
}

process.stdout.write(`http://127.0.0.1:${await (process.argv[2] === 'grpc' ? serveGrpc() : serveHttp())}\n`);
process.stdin.on('end', () => process.exit()).resume();
