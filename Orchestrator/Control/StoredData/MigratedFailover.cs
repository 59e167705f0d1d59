using Orchestrator.Control.Volumes;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Control.StoredData;

/// <summary>Versions 0.3 to 0.6 turned on volume failover when they migrated a cluster of version 0.1 or 0.2, with the
/// same label that a user sets. Its tasks then started on empty volumes without anyone's consent. Pure.</summary>
internal static class MigratedFailover
{
    private static readonly DateTimeOffset ReleaseOfVersion03 = new(2026, 12, 28, 0, 0, 0, TimeSpan.Zero);

    /// <summary>Whether the label may be such a migration's. In doubt it is, because waiting loses no data.</summary>
    /// <remarks>Version 0.3 stored no trace of the migration. The first migration to a later version stores a cutoff
    /// if it finds the label and any service, so without a cutoff a user has set the label since. The creation time
    /// covers an old cluster that had no service at that time.</remarks>
    public static bool MayBeSet(StateSnapshot state) =>
        state.Format >= Formats.Volumes && VolumeFailover.IsClusterDefault(state)
        && (state.Format < Formats.DataSafety || state.Cluster!.HostAccessIgnoredUntil is not null
            || state.Cluster.Meta.CreatedAt < ReleaseOfVersion03);
}
