using System.Security.Cryptography.X509Certificates;
using Orchestrator.Control.Jobs;
using Orchestrator.Core.Options;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Clustering;

/// <summary>Implements <c>docker swarm update</c>.</summary>
internal static class ClusterWrites
{
    /// <returns>whether the unlock key has changed</returns>
    public static async Task<bool> UpdateAsync(
        ManagerContext manager, ulong version, SwarmSpecDto spec, TokenRotation rotation, bool resumesSchedules,
        CancellationToken ct)
    {
        var cluster = manager.Store.Current.Cluster ?? throw ApiException.Unavailable("the cluster is not set up yet");
        if (cluster.Meta.Version != version)
            throw ApiException.OutOfSequence();
        var next = cluster with
        {
            Spec = ClusterMapper.FromDto(spec, cluster.Spec),
            Meta = cluster.Meta.Touched(manager.Time.GetUtcNow()),
        };
        TextChecks.Labels("Labels", next.Spec.Labels, cluster.Spec.Labels);
        TextChecks.RequireEffective(IneffectiveLabels.OfCluster(next.Spec.Labels, cluster.Spec.Labels));
        if (next.Spec.ForceRotate != cluster.Spec.ForceRotate || CaWrites.IsSupplied(spec.CaConfig))
            next = CaWrites.Begin(next, spec.CaConfig, manager);
        if (resumesSchedules)
            next = ScheduleHold.Resume(next, manager.Time.GetUtcNow());
        next = WithUnlockKey(next, rotation.UnlockKey, manager);
        if (!(await manager.ProposeAsync([Change.Update(WithJoinTokens(next, rotation, manager))], ct)).Accepted)
            throw ApiException.OutOfSequence();
        return next.UnlockKey != cluster.UnlockKey;
    }

    public static Task EnableAutolockAsync(ManagerContext manager, CancellationToken ct) => manager.CommitAsync(
        state => state.Cluster is { Spec.AutoLock: false } cluster
            ? [Change.Update(WithUnlockKey(
                cluster with { Spec = cluster.Spec with { AutoLock = true } }, rotate: false, manager))]
            : [],
        ct);

    private static Cluster WithUnlockKey(Cluster cluster, bool rotate, ManagerContext manager)
    {
        if (!cluster.Spec.AutoLock)
            return rotate
                ? throw ApiException.Bad("cannot rotate because autolock is not turned on")
                : cluster with { UnlockKey = "" };
        return rotate || cluster.UnlockKey.Length == 0
            ? cluster with { UnlockKey = UnlockKeys.Create(manager.Ids) }
            : cluster;
    }

    private static Cluster WithJoinTokens(Cluster cluster, TokenRotation rotation, ManagerContext manager)
    {
        if (rotation is { Worker: false, Manager: false })
            return cluster;
        using var ca = X509Certificate2.CreateFromPem(cluster.CaCertificate);
        if (rotation.Worker)
            cluster = cluster with { WorkerToken = JoinToken.Create(ca, manager.Ids).Reveal() };
        if (rotation.Manager)
            cluster = cluster with { ManagerToken = JoinToken.Create(ca, manager.Ids).Reveal() };
        return cluster;
    }
}

internal readonly record struct TokenRotation(bool Worker, bool Manager, bool UnlockKey);
