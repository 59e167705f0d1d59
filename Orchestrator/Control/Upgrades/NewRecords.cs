using Orchestrator.Core.StoredData;

namespace Orchestrator.Control.Upgrades;

/// <summary>Decides whether the fields that this release has added may be written. A manager of the previous release
/// would skip them, and its state would diverge.</summary>
public static class NewRecords
{
    /// <summary>True once all managers are upgraded.</summary>
    public static bool AllowsNewFields(this StateSnapshot state) => state.Format >= Formats.Current;
}
