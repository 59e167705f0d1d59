using System.Globalization;
using DotNext.Buffers;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Access;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.LogArchive;

namespace Orchestrator.Manager.Api.Traffic;

/// <summary>The request rates and the access log of the caller's namespace, from all nodes.</summary>
internal sealed class TrafficEndpoints(ApiContext context)
{
    /// <summary>The manager holds the tail in memory.</summary>
    private const int MaxTail = 10_000;

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/swarmnet/v1/traffic", RatesAsync).Requires(Verb.Read, "usage");
        routes.MapGet("/swarmnet/v1/access-log", StreamAsync).Requires(Verb.Read, "log");
        routes.MapGet("/swarmnet/v1/access-log/summary", SummarizeAsync).Requires(Verb.Read, "log");
    }

    private async Task RatesAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var traffic = manager.State.Services.Values.Any(service => GatewayRules.UsesProxy(service.Spec))
            ? await context.Traffic.ReadAsync(manager, http.RequestAborted)
            : new ClusterTraffic();
        await Respond.JsonAsync(http, traffic.ToDto(manager.State), TrafficJson.Wire.TrafficDto);
    }

    private Task StreamAsync(HttpContext http) => context.WhileManagerAsync(http, async (manager, ct) =>
    {
        var log = new AccessLogMerge(manager, await RequestOfAsync(http, manager)) { HasPeriod = HasPeriod(http) };
        await Respond.BeginAsync(http, "application/x-ndjson");
        await log.RunAsync(async lines =>
        {
            using var buffer = new PoolingArrayBufferWriter<byte>();
            foreach (var line in lines)
                Respond.Write(buffer, line, TrafficJson.Wire.AccessLogLineDto);
            await http.Response.BodyWriter.WriteAsync(buffer.WrittenMemory, ct);
        }, ct);
    });

    private Task SummarizeAsync(HttpContext http) => context.WhileManagerAsync(http, async (manager, ct) =>
    {
        var log = new AccessLogMerge(manager, await RequestOfAsync(http, manager) with { Follow = false })
        {
            HasPeriod = HasPeriod(http),
        };
        await Respond.BeginAsync(http, "application/json"); // a long log would exceed a client's timeout for headers
        var summary = new AccessSummary();
        await log.RunAsync(lines =>
        {
            foreach (var line in lines)
                summary.Add(line);
            return Task.CompletedTask;
        }, ct);
        using var buffer = new PoolingArrayBufferWriter<byte>();
        Respond.Write(buffer, summary.ToDto(), TrafficJson.Wire.AccessSummaryDto);
        await http.Response.BodyWriter.WriteAsync(buffer.WrittenMemory, ct);
    });

    private static bool HasPeriod(HttpContext http) => (http.Timestamp("since") ?? http.Timestamp("until")) is not null;

    private static async Task<AccessLogStreamRequest> RequestOfAsync(HttpContext http, ManagerContext manager)
    {
        var (state, since, name) = (manager.State, http.Timestamp("since"), http.Argument("service"));
        var tail = http.Argument("tail") == "all" ? null : http.Number("tail", "line");
        if (tail > MaxTail)
            throw ApiException.Bad($"tail must be at most {MaxTail}, or all");
        var until = http.Timestamp("until");
        if (until is not null && http.Flag("follow"))
            throw ApiException.Bad("follow and until cannot be used together");
        // An earlier namespace of this name belonged to another team.
        if (manager.Namespace.Length > 0
            && state.All(StoredKinds.Namespaces).GetValueOrDefault(manager.Namespace) is { } ns
            && !(since > ns.Meta.CreatedAt))
            since = ns.Meta.CreatedAt;
        // The archive may have the requests of a service that was removed, or that no longer has a route.
        var archived = name.Length > 0 && HasPeriod(http)
            ? await ArchivedRequests.FindServiceAsync(manager, name, http.RequestAborted)
            : null;
        var known = archived is null ? null : state.ServiceNamed(name)?.Key ?? archived;
        return new AccessLogStreamRequest
        {
            Namespace = manager.Namespace,
            ServiceId = name.Length == 0 ? "" : known ?? ProxiedService(state, name).Id.Value,
            Since = since,
            Until = until,
            Statuses =
            [
                .. http.Argument("status").Split(',', StringSplitOptions.RemoveEmptyEntries).Select(ParseStatus)
                    .Distinct(),
            ],
            Text = http.Argument("search"),
            Services = await ServicesOfAsync(http.Argument("stack"), manager, http.RequestAborted),
            Tail = (int?)tail,
            Follow = http.Flag("follow"),
        };
    }

    /// <summary>The stack's services, with the removed ones whose output is archived.</summary>
    private static async Task<ImmutableArray<string>> ServicesOfAsync(
        string stack, ManagerContext manager, CancellationToken ct)
    {
        if (stack.Length == 0)
            return [];
        var archived = await ArchiveView.OpenAsync(
            manager.Archive, group => group.Namespace == manager.Namespace && group.Stack == stack, ct);
        var names = new StackObjects(manager.State, stack).Services.Select(service => service.Spec.Name)
            .Union(archived.Groups.Select(group => group.Name)).ToImmutableArray();
        return names.IsEmpty ? throw ApiException.Missing($"nothing found in stack: {stack}") : names;
    }

    private static Service ProxiedService(StateSnapshot state, string name)
    {
        var service = Lookups.Service(state, name);
        if (!GatewayRules.UsesProxy(service.Spec))
            throw ApiException.Bad(
                $"service {service.Spec.Name} has no access log: it has neither a --domain nor an --http-port");
        return service;
    }

    private static int ParseStatus(string text) => text.Trim().ToLowerInvariant() switch
    {
        [>= '1' and <= '5' and var digit, 'x', 'x'] => digit - '0',
        [>= '1' and <= '5', >= '0' and <= '9', >= '0' and <= '9'] code => int.Parse(code, CultureInfo.InvariantCulture),
        _ => throw ApiException.Bad($"status: '{text}' is neither a code such as 404 nor a class such as 5xx"),
    };
}
