using System.Runtime.CompilerServices;
using Orchestrator.Core.LogArchive;
using Orchestrator.Manager.LogArchive;

namespace Orchestrator.Manager.Api.Traffic;

/// <summary>The log archive's part of a request for the access log. Each node's log is cut at one time: the archive
/// supplies the entries up to it, and the node the later ones.</summary>
internal sealed class ArchivedRequests
{
    /// <summary>How far the entries of a node's file may be out of order.</summary>
    private static readonly TimeSpan Skew = TimeSpan.FromSeconds(2);

    private readonly ArchiveView _view;
    private readonly AccessLogStreamRequest _request;
    private readonly ArchiveQuery _query;
    private readonly Dictionary<string, DateTimeOffset> _cuts;
    private readonly List<ArchiveBlock> _lastOfRemovedNodes;

    private ArchivedRequests(ArchiveView view, StateSnapshot state, AccessLogStreamRequest request)
    {
        (_view, _request) = (view, request with { ServiceId = "" }); // the view has selected the service by its name
        _query = new(view.Groups) { Since = request.Since, Until = request.Until };
        _cuts = view.Sources.Where(source => state.Node(new NodeId(source.Source.NodeId)) is { IsDown: false })
            .GroupBy(source => source.Source.NodeId)
            .ToDictionary(node => node.Key, node => node.Max(source => source.Last.To) - Skew);
        _lastOfRemovedNodes =
        [
            .. view.Sources.Select(source => source.Last)
                .Where(last => state.Node(new NodeId(last.Source.NodeId)) is null)
                .GroupBy(last => last.Source.NodeId).Select(node => node.MaxBy(last => last.To)!),
        ];
    }

    /// <summary>Without a period, only the nodes are read.</summary>
    public static async Task<ArchivedRequests> OpenAsync(
        ManagerContext manager, AccessLogStreamRequest request, bool hasPeriod, CancellationToken ct)
    {
        var (state, store) = (manager.State, hasPeriod ? manager.Archive : null);
        var all = await ViewAsync(store, request.Namespace, name: null, ct);
        var name = request.ServiceId.Length == 0 ? null : state.Service(new(request.ServiceId))?.Spec.Name
            ?? all.Sources.FirstOrDefault(found => found.Source.ServiceId == request.ServiceId)?.Source.Group.Name;
        return new(request.ServiceId.Length == 0 ? all : await ViewAsync(store, request.Namespace, name ?? "", ct),
            state, request);
    }

    /// <returns>the ID of a service that has archived requests under this name; null if there is none</returns>
    public static async Task<string?> FindServiceAsync(ManagerContext manager, string name, CancellationToken ct) =>
        (await ViewAsync(manager.Archive, manager.Namespace, name, ct)).Sources.Select(found => found.Source)
        .FirstOrDefault(source => source.Group.Name == name)?.ServiceId;

    /// <summary>The request for the entries that the archive does not supply.</summary>
    public AccessLogStreamRequest RestOf(NodeId node, AccessLogStreamRequest request) =>
        _cuts.TryGetValue(node.Value, out var cut) && !(request.Since > cut)
            ? request with { Since = cut.AddTicks(1) }
            : request;

    /// <summary>The gaps that are known without reading an entry.</summary>
    public IEnumerable<string> Warnings()
    {
        var oldest = _view.Sources.Min(source => (DateTimeOffset?)source.Spans[0].From);
        if (oldest > _request.Since)
            yield return $"the oldest archived request is from {ArchiveView.Text(oldest.Value)}, after the requested "
                + "start";
        var others = _view.Limitations()
            .Concat(_view.Displaced(_request.Since).Select(floor =>
                $"the size limit of the log archive has dropped requests up to {ArchiveView.Text(floor.Time)}"))
            .Concat(_view.Sources.SelectMany(
                source => _view.Holes(source, _query).Select(hole => Describe(source.Source, hole))))
            .Concat(_lastOfRemovedNodes.Where(last => _query.Overlaps(last.To, last.To)).Select(last =>
                $"requests of node {last.Source.Hostname} after {ArchiveView.Text(last.To)} may be missing: "
                + "it is no longer in the cluster"));
        foreach (var warning in others)
            yield return warning;
    }

    /// <summary>Oldest first. With a tail, only the last entries.</summary>
    public async IAsyncEnumerable<AccessLogLineDto> ReadAsync([EnumeratorCancellation] CancellationToken ct)
    {
        var lines = _request.Tail is { } tail
            ? ReadAsync(_query with { IsNewestFirst = true }, ct).Take(tail).Reverse()
            : ReadAsync(_query, ct);
        await foreach (var line in lines)
            yield return line;
    }

    /// <summary>A node's gaps concern all namespaces, and are kept in the group without a name.</summary>
    private static Task<ArchiveView> ViewAsync(ArchiveStore? store, string ns, string? name, CancellationToken ct) =>
        ArchiveView.OpenAsync(store, group => group.Kind == ArchiveKind.Requests
            && (group is { Namespace: "", Name: "" } || (group.Namespace == ns && (name ?? group.Name) == group.Name)),
            ct);

    private static string Describe(ArchiveSource source, ArchiveRecord gap) =>
        $"requests of node {source.Hostname}: {ArchiveView.Describe(gap)}";

    private async IAsyncEnumerable<AccessLogLineDto> ReadAsync(
        ArchiveQuery query, [EnumeratorCancellation] CancellationToken ct)
    {
        await foreach (var (source, record) in _view.ReadAsync(query, ct))
            if (record.Kind == RecordKind.Gap)
                yield return new() { Time = record.Time, Node = source.Hostname, Warning = Describe(source, record) };
            else if (record.Time <= _cuts.GetValueOrDefault(source.NodeId, DateTimeOffset.MaxValue)
                && ArchiveCodec.TryRead<AccessLogEntry>(record) is { } entry && _request.Matches(entry))
                yield return NodeFeed.LineOf(entry, source.Hostname);
    }
}
