using Orchestrator.Control.Networks;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Control.StoredData;

/// <summary>Builds the transaction that raises the cluster's format version and migrates the data. Pure.</summary>
public static class FormatMigration
{
    /// <param name="target">no lower than the format of the previous release</param>
    public static Transaction To(int target, StateSnapshot state, NetworkId newIngressId, DateTimeOffset now)
    {
        var (cluster, changes) = (state.Cluster!, new List<Change>());
        if (Introduces(Formats.Networks))
        {
            var ingress = IngressNetwork.New(state, cluster, newIngressId, now);
            cluster = ingress.Cluster;
            changes.Add(Change.Create(ingress.Network));
        }
        if (Introduces(Formats.Volumes))
            changes.AddRange(VolumeAdoption.Of(state, now));
        if (Introduces(Formats.DataDefaults) && MigratedFailover.MayBeSet(state))
        {
            var labels = cluster.Spec.Labels.Remove(ServiceOptions.VolumeFailover.Label);
            cluster = cluster with { Spec = cluster.Spec with { Labels = labels } };
        }
        // Published ports bypassed the hosts' input rules, so no firewall may have a rule for them.
        if (Introduces(Formats.DataDefaults) && ClusterOpenPorts.InUse(state) is { IsEmpty: false } ports)
        {
            var labels = cluster.Spec.Labels.SetItem(LabelNames.OpenPorts, $"{ports}");
            cluster = cluster with { Spec = cluster.Spec with { Labels = labels } };
        }
        if (Introduces(Formats.EncryptedOverlay) && PlainOverlay.IsInUse(state))
            cluster = cluster with { HadPlainOverlay = true };
        if (Introduces(Formats.MountValues))
            changes.AddRange([.. StoredPins.Migrate(state), .. EarlierImageVolumes.Migrate(state, now)]);
        if (Introduces(Formats.DataDefaults))
            changes.AddRange([
                .. EarlierManualChanges.Mark(state), .. RevisionBuilds.Of(state).Select(Change.Create),
                .. UnnamedPresets.Name(state), .. UnrecordedRepositories.Of(state).Select(Change.Create),
            ]);
        // DataSafety is the format of version 0.4. Services created up to the cutoff time keep running without the
        // Compose keys privileged, devices and pid, which versions 0.1 and 0.2 ignored.
        if (Introduces(Formats.DataSafety) && IgnoredHostAccess.Until(state) is { } cutoffTime)
            cluster = cluster with { HostAccessIgnoredUntil = cutoffTime };
        // Keep requesting the OIDC scope offline_access, as version 0.3 did.
        if (Introduces(Formats.DataSafety))
            foreach (var provider in state.All(StoredKinds.IdentityProviders).Values.Where(one => !one.Scopes.IsEmpty))
                changes.Add(Change.Update(provider with { AddsOfflineScope = true }));
        if (!ReferenceEquals(cluster, state.Cluster))
            changes.Insert(0, Change.Update(cluster));
        return new Transaction { Format = target, Changes = [.. changes] };

        bool Introduces(int format) => state.Format < format;
    }
}
