using Orchestrator.Control.Store;
using Orchestrator.Control.StoredData;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Tests.Unit.Volumes;

internal static class OlderState
{
    public const int OfVersion02 = 9, OfVersion03 = 16, OfVersion06 = 19;

    /// <summary>The migration that the state would get if it had been stored in this format.</summary>
    public static Transaction MigrationFrom(int format, StateSnapshot state, DateTimeOffset now)
    {
        var older = new StateStore();
        older.ReadSnapshot(state.Index, RecordSerializer.Serialize(SerializedState.Of(state) with { Format = format }))();
        return FormatMigration.To(Transaction.CurrentFormat, older.Current, new NetworkId("unused"), now);
    }
}
