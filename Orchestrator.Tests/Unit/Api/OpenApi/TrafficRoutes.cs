using Orchestrator.Contracts;

namespace Orchestrator.Tests.Unit.Api.OpenApi;

internal static class TrafficRoutes
{
    public static RouteRow[] Rows { get; } =
    [
        new("GET /swarmnet/v1/traffic", "getTraffic", "Get the request rates and latencies by service and caller")
        {
            Response = RouteBody.Of(TrafficJson.Wire.TrafficDto),
        },
        new("GET /swarmnet/v1/access-log", "streamAccessLog", "Stream the access log of all nodes, one request per line")
        {
            Parameters =
            [
                new("service", "Name, ID or ID prefix of a service. Default: all services of the namespace."),
                new("since", "Unix time in seconds."),
                new("until", "Unix time in seconds. Not with `follow`."),
                new("stack", "Only the services of this stack."),
                new("search", "Part of the method, URL, status, client, service, task or error, in any case."),
                new("status", "Status codes or classes, separated by commas, such as `404,5xx`."),
                new("tail", "Number of past requests, up to 10000, or `all` (default)."),
                new("follow", "Keep streaming new requests.", "boolean"),
            ],
            Response = new("application/x-ndjson", TrafficJson.Wire.AccessLogLineDto),
            Errors = [400, 404],
        },
        new("GET /swarmnet/v1/access-log/summary", "summarizeAccessLog", "Get the requests, errors, retries and P95 of each path")
        {
            Parameters =
            [
                new("service", "Name, ID or ID prefix of a service. Default: all services of the namespace."),
                new("since", "Unix time in seconds."),
                new("until", "Unix time in seconds."),
                new("stack", "Only the services of this stack."),
                new("search", "Part of the method, URL, status, client, service, task or error, in any case."),
                new("status", "Status codes or classes, separated by commas, such as `404,5xx`."),
                new("tail", "Number of past requests, up to 10000, or `all` (default)."),
            ],
            Response = RouteBody.Of(TrafficJson.Wire.AccessSummaryDto),
            Errors = [400, 404],
        },
    ];
}
