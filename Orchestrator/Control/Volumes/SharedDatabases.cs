using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Volumes;

/// <summary>Keeps a database on shared storage from failing over while its server may still run. A node that is down
/// may only have lost its daemon or its connection to the managers, and two servers corrupt the data. Pure.</summary>
public static class SharedDatabases
{
    /// <summary>The task holds its claim until its node reports its end, or is removed.</summary>
    /// <remarks>An exclusive task is stopped by its node. A global service's task has no replacement.</remarks>
    public static bool AwaitsNode(StateSnapshot state, ServiceTask task)
    {
        if (state.Node(task.NodeId) is not { IsDown: true, Status.HasLeft: false } node)
            return false;
        return !ServiceOptions.Exclusive.Of(state.SpecOf(task)) && task.PinnedNode is null && WriterGate.MayRun(task)
            && !WriterClaims.Of(state, task).IsEmpty && !state.DataOf(task).ServersFailOver
            && DataMountsOf(state, task).Any(mount => MayBeShared(state, task, node, mount));
    }

    /// <param name="old">a task that <see cref="AwaitsNode"/></param>
    public static string Reason(StateSnapshot state, ServiceTask old) =>
        $"node {HostOf(state, old)} is down, and may still run the database server on shared storage";

    /// <inheritdoc cref="Reason"/>
    public static string Remedy(StateSnapshot state, ServiceTask old) =>
        $"start that node's daemon, or power off the host and run swarmnet node replace {HostOf(state, old)}";

    private static string HostOf(StateSnapshot state, ServiceTask task) =>
        state.Node(task.NodeId)!.Description.Hostname;

    /// <summary>If a server's data directory is unknown, any mount may have it. Redis is often only a cache.</summary>
    private static IEnumerable<Mount> DataMountsOf(StateSnapshot state, ServiceTask task)
    {
        var spec = state.SpecOf(task);
        var claims = WriterClaims.DefaultsOf(state, task).Claims
            .Where(claim => claim.Target.Length > 0 && claim.Server != DatabaseKind.Redis)
            .Where(claim => claim.Server != DatabaseKind.None
                || (claim.CopiedFrom.Length == 0 && !IsBesideServer(state, task, claim)))
            .ToList();
        var mayBeAnywhere = state.DefaultsOf(task).Claims.All(claim => claim.Target.Length == 0)
            && ReportedClaims.Of(state, task) is { Target: "", Server: not DatabaseKind.Redis };
        return claims.SelectMany(claim => SingleWriter.MountsOf(spec.Template, claim))
            .Concat(mayBeAnywhere ? state.DataOf(task).DataOf(spec.Template) : []);
    }

    /// <summary>An unknown command on the data directory of another service's server is a tool, such as a backup.
    /// </summary>
    private static bool IsBesideServer(StateSnapshot state, ServiceTask task, WriterClaim claim) => (
        from files in ClaimedFiles.Of(state.SpecOf(task), [claim])
        from other in ServicesBySource.Writers(state).Around(files.Source)
        where other.Id != task.ServiceId && !other.Spec.Mode.IsJob
        from held in ClaimedFiles.Of(other.Spec, WriterClaims.DefaultsOf(state, other).Claims)
        where held.Claim.Server != DatabaseKind.None && MountSources.Overlap(held.Location, files.Location)
        select held).Any();

    /// <summary>A host path that does not bind its service to a node is expected to be on the other nodes too.
    /// </summary>
    private static bool MayBeShared(StateSnapshot state, ServiceTask task, Node node, Mount mount)
    {
        if (VolumeMounts.IsPerTask(mount))
            return false;
        if (MountPaths.HostPathOf(mount) is null)
            return !VolumeDrivers.IsTmpfs(mount.Volume?.Driver)
                && VolumeMounts.Of(state, task).Any(volume => volume.Mount == mount && !volume.IsLocalOn(node));
        return EffectiveValues.Of(state, task, mount) is var values
            && (values.OnLoss != FailoverPolicy.Never || !PathCopies.Binds(values));
    }
}
