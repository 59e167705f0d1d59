using Orchestrator.Control.Networks;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Executable.Composition;

/// <summary>Builds the transaction that raises the cluster's format version and migrates the data. Pure.</summary>
internal static class FormatMigration
{
    /// <param name="network">the ID for the ingress network, if the migration creates it</param>
    public static Transaction To(int target, StateSnapshot state, NetworkId network, DateTimeOffset now)
    {
        var (cluster, changes) = (state.Cluster!, new List<Change>());
        if (Introduces(Formats.Networks))
        {
            var ingress = IngressNetwork.New(state, cluster, network, now);
            cluster = ingress.Cluster;
            changes.Add(Change.Create(ingress.Network));
        }
        if (Introduces(Formats.Volumes))
        {
            // Earlier versions rescheduled a lost node's tasks without their volumes, and users may rely on that.
            var labels = cluster.Spec.Labels.SetItem(ServiceOptions.VolumeFailover.Label, "true")
                .SetItems(cluster.Spec.Labels);
            cluster = cluster with { Spec = cluster.Spec with { Labels = labels } };
            changes.AddRange(VolumeAdoption.Of(state, now));
        }
        // Existing services keep running without the privileged, devices and pid keys, which 0.1 and 0.2 ignored.
        if (Introduces(Formats.DataSafety) && IgnoredHostAccess.Until(state) is { } until)
            cluster = cluster with { HostAccessIgnoredUntil = until };
        // Version 0.3 also requested the OIDC scope offline_access. The field that keeps this needs Version05.
        if (Introduces(Formats.DataSafety) && target >= Formats.Version05)
            changes.AddRange(
                from provider in state.All(StoredKinds.IdentityProviders).Values
                where !provider.Scopes.IsEmpty
                select Change.Update(provider with { AddsOfflineScope = true }));
        if (!ReferenceEquals(cluster, state.Cluster))
            changes.Insert(0, Change.Update(cluster));
        return new Transaction { Format = target, Changes = [.. changes] };

        bool Introduces(int format) => state.Format < format && target >= format;
    }
}
