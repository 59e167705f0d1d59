using Orchestrator.Core.Names;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Finds the containers whose network or volumes a task shares.</summary>
internal sealed class SharedContainers(EngineClient client, ClusterId cluster)
{
    /// <exception cref="RuntimeException">Pending: one of them has not started, or has no network any more</exception>
    public async Task<IReadOnlyList<SharedContainer>> FindAsync(
        ImmutableArray<SharedSource> sources, CancellationToken ct)
    {
        var found = new List<SharedContainer>();
        foreach (var (task, dependency) in sources)
        {
            var container = await FindAsync(task, dependency, ct) ?? throw RuntimeException.WaitingFor(dependency);
            found.Add(new SharedContainer(dependency, container.ID, container.Mounts ?? []));
        }
        return found;
    }

    private async Task<Engine.ContainerListResponse?> FindAsync(
        TaskId task, Dependency dependency, CancellationToken ct)
    {
        string[] states = dependency.Network ? ["running"] : ["running", "exited"];
        var filters = Filters.Of(
            ("label", [Filters.Label(cluster), $"{LabelNames.TaskId}={task.Value}"]), ("status", states));
        var containers = await client.QueryContainersAsync(new() { All = true, Filters = filters }, ct);
        return containers.FirstOrDefault(
            summary => ObservationReader.Read(summary, cluster) is { NameInPod: "" } main && main.TaskId == task);
    }
}

internal sealed record SharedContainer(Dependency Dependency, string Id, IList<Engine.MountPoint> Mounts);
