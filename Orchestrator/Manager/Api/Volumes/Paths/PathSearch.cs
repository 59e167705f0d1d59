using System.Collections.Concurrent;
using Orchestrator.Control.Access;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Admission;
using Orchestrator.Manager.Leader.Volumes;

namespace Orchestrator.Manager.Api.Volumes.Paths;

/// <summary>Examines host paths on all nodes, for one request. A deployment runs its writes several times, so the
/// results for single paths are kept.</summary>
internal sealed class PathSearch
{
    private const int MaxParallel = 32;
    private const int MaxParallelPaths = 8;

    private static readonly TimeSpan TotalTimeout = TimeSpan.FromSeconds(15);

    /// <summary>The nodes that have not responded once, so that each delays the request only once.</summary>
    private readonly ConcurrentDictionary<NodeId, bool> _silent = new();

    /// <summary>The results so far, by path.</summary>
    public ConcurrentDictionary<string, PathFacts> Known { get; } = new(StringComparer.Ordinal);

    /// <summary>Finds the nodes that have all the paths.</summary>
    /// <returns>omits nodes that do not respond in time, or cannot search</returns>
    public async Task<PathNodesDto> RunAsync(ManagerContext manager, ImmutableArray<string> paths, CancellationToken ct)
    {
        var state = manager.State;
        var facts = await ExamineAsync(manager, paths, ct);
        var nodes = state.Nodes.Values.Where(node => facts.Reports.ContainsKey(node.Id)).ToList();
        return new()
        {
            Nodes = facts.HostsWithContent(state),
            EmptyNodes =
            [
                .. nodes.Where(node => !facts.HasContentOn(node)).Select(node => node.Description.Hostname)
                    .Order(StringComparer.Ordinal),
            ],
            ExistsOn = [.. nodes.Where(facts.ExistsOn).Select(node => node.Key).Order(StringComparer.Ordinal)],
            IsComplete = nodes.Count == state.Nodes.Count,
            OnLocalDisk = nodes.Count > 0 && facts.MayBeLocal,
        };
    }

    /// <summary>Examines the host paths that one write of a service adds. Admission refuses the write of a caller who
    /// may not mount them.</summary>
    /// <param name="stored">null for a new service</param>
    public async Task ExamineNewAsync(ManagerContext manager, ServiceSpec spec, Service? stored, CancellationToken ct)
    {
        if (!spec.Template.HasMounts() || !manager.Caller.Has(new Permission(Verb.Use, HostPermissions.Mount)))
            return;
        spec = spec with { Name = stored?.Spec.Name ?? spec.Name, Namespace = manager.Namespace };
        var created = new BindSourceCreation(manager.State, spec, stored).ToExamine;
        await ExamineEachAsync(manager, [.. MountTable.NewHostPaths(manager.State, spec).Union(created)], ct);
    }

    public Task ExamineEachAsync(ManagerContext manager, List<string> paths, CancellationToken ct) => ForEachAsync(
        paths.Except(Known.Keys), MaxParallelPaths,
        async path => Known[path] = await ExamineAsync(manager, [path], ct));

    /// <summary>Whether a bound path is as it was when its record began, so that no task has put data there.</summary>
    /// <param name="mounted">where the node reaches the folder, if the path leads to another one now</param>
    public static async Task<bool> IsUnchangedAsync(
        ManagerContext manager, string path, CancellationToken ct, string? mounted = null)
    {
        var state = manager.State;
        if (PathCopies.At(state, manager.Namespace, path).ToList() is not [var copy]
            || NestedPaths.HolderOf(state, manager.Namespace, path, copy.NodeId) is not null)
            return false;
        var mountPoints =
            from service in copy.ServiceNames().Select(state.ServiceNamed).OfType<Service>()
            from container in service.Spec.Template.AllContainers()
            from outer in container.Mounts.Where(mount => MountPaths.HostPathOf(mount) == path)
            from inner in container.Mounts
            select PathNames.RelativePath(MountSources.Normalize(outer.Target), MountSources.Normalize(inner.Target));
        var request = new PathStreamRequest
        {
            Paths = [mounted ?? path], Period = manager.Time.GetUtcNow() - copy.Meta.CreatedAt,
            MountPoints = [.. mountPoints.OfType<string>().Where(point => point.Length > 0)],
        };
        using var lifetime = new Deadline(TotalTimeout, manager.Time, ct);
        return await manager.Streams.QueryAsync<PathReport>(copy.NodeId, request, lifetime.Token)
            is { IsUnchanged: true };
    }

    /// <summary>Each node reports on the paths together.</summary>
    /// <param name="only">null for all nodes</param>
    public async Task<PathFacts> ExamineAsync(
        ManagerContext manager, ImmutableArray<string> paths, CancellationToken ct, NodeId? only = null)
    {
        using var lifetime = new Deadline(TotalTimeout, manager.Time, ct);
        var request = new PathStreamRequest { Paths = paths };
        var reports = new ConcurrentDictionary<NodeId, PathReport>();
        await ForEachAsync(
            manager.State.Nodes.Values.Where(
                node => node.IsReady && !_silent.ContainsKey(node.Id) && (only ?? node.Id) == node.Id),
            MaxParallel,
            async node =>
            {
                if (await manager.Streams.QueryAsync<PathReport>(node.Id, request, lifetime.Token) is { } report)
                    reports[node.Id] = report;
                else if (lifetime.Token.IsCancellationRequested)
                    _silent[node.Id] = true;
            });
        ct.ThrowIfCancellationRequested();
        return new(reports);
    }

    /// <summary>Unlike <see cref="Parallel"/>, it stays on the caller's thread until it has to wait, as every write
    /// must in a deterministic simulation.</summary>
    private static Task ForEachAsync<T>(IEnumerable<T> items, int maxParallel, Func<T, Task> run)
    {
        var remaining = new ConcurrentQueue<T>(items);
        return Task.WhenAll(Enumerable.Range(0, maxParallel).Select(async _ =>
        {
            while (remaining.TryDequeue(out var item))
                await run(item);
        }));
    }
}
