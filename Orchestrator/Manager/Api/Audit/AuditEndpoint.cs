using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.LogArchive;

namespace Orchestrator.Manager.Api.Audit;

/// <summary>Searches the log archive and the audit logs of all managers, or those of one node. Needs no quorum.
/// </summary>
internal sealed class AuditEndpoint(ApiContext context)
{
    private static readonly Permission Read = new(Verb.Read, "audit");
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    private static readonly string[] Results =
    [
        AuditEntry.Ok, AuditEntry.Failed, AuditEntry.Denied, AuditEntry.Started, AuditEntry.Aborted, AuditEntry.Dropped,
    ];

    public void Map(IEndpointRouteBuilder routes) =>
        routes.MapGet("/swarmnet/v1/audit", SearchAsync).SkipsReadBarrier().Requires(Read.Verb, Read.Kind);

    private async Task SearchAsync(HttpContext http)
    {
        var query = LimitToNamespaceLifetime(QueryOf(http), Caller.Of(http));
        var (self, named) = (context.Node.Status.NodeId, http.Argument("node"));
        var manager = context.Manager;
        if (manager is null && named.Length > 0)
            throw NodeRoleErrors.NotManager(context.Node.Status);
        var archive = await ArchiveView.OpenAsync(manager?.Archive, group => group.IsAudit, http.RequestAborted);
        var nodes = NodesOf(manager?.Store.Current, named, archive);
        List<Task<AuditResultDto>> searches =
            [.. nodes.Where(node => node.Id != self).Select(node => SearchNodeAsync(manager!, node, query, http))];
        if (context.Audit is { } localLog && (named.Length == 0 || nodes.Any(node => node.Id == self)))
            searches.Add(ReadLocalAsync());
        var parts = await Task.WhenAll(searches);
        var (archived, gaps) = await ArchivedAudit.SearchAsync(
            archive, query,
            source => named.Length == 0 || IsNamed(source, named) || source.NodeId == nodes.FirstOrDefault()?.Key,
            http.RequestAborted);
        // Most entries are also in their node's own log, and a host that has joined again has archived them twice.
        var entries = parts.SelectMany(part => part.Entries).ToList();
        var known = entries.Select(entry => entry with { Node = "" }).ToHashSet();
        entries.AddRange(archived.Select(found => ToDto(found.Node, found.Entry))
            .Where(entry => known.Add(entry with { Node = "" })));
        await Respond.JsonAsync(http, new AuditResultDto
        {
            Entries = [.. entries.OrderBy(entry => entry.Time).TakeLast(query.Limit)],
            Warnings = [.. parts.SelectMany(part => part.Warnings), .. gaps],
        }, AccessJson.Wire.AuditResultDto);

        async Task<AuditResultDto> ReadLocalAsync() =>
            ToDto(context.Node.Engine.Hostname, await localLog.SearchAsync(query, http.RequestAborted));
    }

    /// <returns>none for a removed node whose entries are archived</returns>
    private static Node[] NodesOf(StateSnapshot? state, string named, ArchiveView archive)
    {
        if (named.Length == 0)
            return [.. state?.Nodes.Values.Where(node => node.Spec.Role == NodeRole.Manager) ?? []];
        try
        {
            return [Lookups.Node(state!, named)];
        }
        catch (ApiException e) when (e.Status == StatusCodes.Status404NotFound
            && archive.Sources.Any(found => IsNamed(found.Source, named)))
        {
            return [];
        }
    }

    private static bool IsNamed(ArchiveSource source, string named) =>
        source.NodeId == named || source.Hostname.Equals(named, StringComparison.OrdinalIgnoreCase);

    /// <summary>Hides the entries of an earlier namespace with the same name, which belonged to another team.</summary>
    private AuditStreamRequest LimitToNamespaceLifetime(AuditStreamRequest query, Caller caller)
    {
        if (caller.Has(Read, Namespaces.All) || query.Namespace == Namespaces.Default)
            return query;
        var row = context.Manager?.Store.Current.All(StoredKinds.Namespaces).GetValueOrDefault(query.Namespace);
        return row is null || query.Since > row.Meta.CreatedAt ? query : query with { Since = row.Meta.CreatedAt };
    }

    private static AuditStreamRequest QueryOf(HttpContext http)
    {
        var (caller, result, limit) = (Caller.Of(http), http.Argument("result"), http.Number("limit", "limit"));
        if (result.Length > 0 && !Results.Contains(result))
            throw ApiException.Bad($"result: unknown value '{result}': use one of {string.Join(", ", Results)}");
        if (limit is 0 or > AuditStreamRequest.MaxLimit)
            throw ApiException.Bad($"limit must be from 1 to {AuditStreamRequest.MaxLimit}");
        var query = new AuditStreamRequest
        {
            Since = http.Timestamp("since"),
            Until = http.Timestamp("until"),
            User = http.Argument("user"),
            Namespace = NamespacePrefix.Selected(http) is null && caller.Has(Read, Namespaces.All)
                ? ""
                : caller.Namespace,
            Result = result,
            Text = http.Argument("search"),
        };
        return limit is { } count ? query with { Limit = (int)count } : query;
    }

    private static async Task<AuditResultDto> SearchNodeAsync(
        ManagerContext manager, Node node, AuditStreamRequest query, HttpContext http)
    {
        using var deadline = new Deadline(Timeout, manager.Time, http.RequestAborted);
        try
        {
            await using var stream = await manager.Streams.OpenAsync(node.Id, query, deadline.Token);
            List<AuditEntry> entries = [];
            while (entries.Count < query.Limit
                && await FrameStream.ReadFrameAsync<AuditEntry>(stream, FrameLimits.Stats, deadline.Token) is { } entry)
                entries.Add(entry);
            return ToDto(node.Description.Hostname, entries);
        }
        catch (Exception e) when (e is NodeStreamException or IOException or InvalidDataException
            || (e is OperationCanceledException && deadline.HasExpired))
        {
            var reason = e is OperationCanceledException ? $"no response within {Timeout.TotalSeconds:0} s" : e.Message;
            return new() { Warnings = [$"the entries of node {node.Description.Hostname} are missing: {reason}"] };
        }
    }

    private static AuditResultDto ToDto(string node, IEnumerable<AuditEntry> entries) =>
        new() { Entries = [.. entries.Select(entry => ToDto(node, entry))] };

    private static AuditEntryDto ToDto(string node, AuditEntry entry) => new()
    {
        Time = entry.Time, Node = node, User = entry.User, From = entry.From, Namespace = entry.Namespace,
        Action = entry.Action, Target = entry.Target, Request = entry.Request, Result = entry.Result,
        Status = entry.Status,
    };
}
