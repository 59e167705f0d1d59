using Orchestrator.Core.StoredData;

namespace Orchestrator.Control.Upgrades;

/// <summary>Decides whether the fields that this release has added may be written. A manager of the previous release
/// would skip them, and its state would diverge.</summary>
public static class NewRecords
{
    /// <summary>True once all managers are upgraded.</summary>
    public static bool AllowsNewFields(this StateSnapshot state) => state.Format >= Formats.Current;

    /// <summary>True once the migration has decided <see cref="Cluster.HadPlainOverlay"/>. Until then, a cluster that
    /// was upgraded with plain traffic cannot be told from one whose node has lost WireGuard.</summary>
    public static bool HasRecordedPlainOverlay(this StateSnapshot state) => state.Format >= Formats.EncryptedOverlay;
}
