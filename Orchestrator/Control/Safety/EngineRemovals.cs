namespace Orchestrator.Control.Safety;

/// <summary>Limits what a Docker client's prune or <c>volume rm</c> deletes from a node's engine. These rules apply in
/// addition to <see cref="EngineUses"/>, which lists the volumes and images that services need. Pure.</summary>
public static class EngineRemovals
{
    /// <summary>From this API version on, pruning keeps named volumes unless the filter <c>all</c> is set.</summary>
    private const int AnonymousOnlyVersion = 42;

    public static bool KeepsNamedVolumes(int apiVersion) => apiVersion >= AnonymousOnlyVersion;

    /// <summary>Not on a whole cluster at once: the volume of a removed database counts as unused.</summary>
    public static bool MayPruneNamedVolumes(bool selectsNodes, int engines) => selectsNodes || engines <= 1;

    /// <summary>Like the engine's own prune, this selects only local volumes without driver options.</summary>
    public static bool MayPruneVolume(string driver, ImmutableSortedDictionary<string, string> options) =>
        driver == "local" && options.IsEmpty;

    /// <summary>Keeps placeholders, and the containers of tasks, which need their unstarted, suspended and init
    /// containers. Also keeps the containers of Swarm mode tasks, which still hold data after an import.</summary>
    public static bool MayPruneContainer(string state, ImmutableSortedDictionary<string, string> labels)
    {
        var isManaged = labels.ContainsKey(LabelNames.TaskId) || labels.ContainsKey(LabelNames.Placeholder)
            || labels.ContainsKey(LabelNames.SwarmModeTaskId);
        return !isManaged && state is ("created" or "exited" or "dead");
    }

    /// <summary>If an unreachable node has reported a volume of this name, the user may mean that one.</summary>
    public static bool IsAmbiguous(string volume, Node unreachable) =>
        unreachable.Description.Volumes?.Find(volume) is not null;

    /// <summary>Only the managers know what services need, so nothing is deleted without their response.</summary>
    /// <returns>the use to assume instead of that response; null if the request must be rejected</returns>
    public static EngineUse? WithoutManagers(EngineUseRequest request) => request.Removes ? null : new EngineUse();
}
