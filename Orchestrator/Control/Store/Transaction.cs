using MessagePack;
using Orchestrator.Core.StoredData;
using Orchestrator.Core.Upgrades;

namespace Orchestrator.Control.Store;

/// <summary>A list of changes that is applied or rejected atomically.</summary>
[MessagePackObject]
public sealed record Transaction
{
    public const int CurrentFormat = Formats.Current;

    /// <summary>
    /// A format that can represent the changes. Applying the transaction raises the state's format to it. A state
    /// machine that supports only lower formats stops instead of guessing.
    /// </summary>
    [Key(0)] public int Format { get; init; } = UpgradeGate.OldestWritableFormat;

    [Key(1)] public ImmutableArray<Change> Changes { get; init; } = [];

    /// <summary>The time of the decision, used only for events. Absent in the oldest entries.</summary>
    [Key(2)] public DateTimeOffset At { get; init; }

    /// <summary>The ID of a node that has just become the leader, used for events; otherwise empty.</summary>
    [Key(3)] public string Leader { get; init; } = "";

    /// <summary>If not empty, the entry stands for the transaction whose bytes the parts with these digests hold.
    /// </summary>
    [Key(4)] public ImmutableArray<string> Parts { get; init; } = [];

    public static Transaction Of(params ReadOnlySpan<Change> changes) => new() { Changes = [.. changes] };

    /// <summary>Joins transactions that a dry-run copy of the state has accepted one after another.</summary>
    /// <param name="start">the index before the first one; later versions exist only in the dry-run copy</param>
    public static Transaction Join(IReadOnlyList<Transaction> steps, ulong start) => new()
    {
        Format = steps.Select(step => step.Format).Append(UpgradeGate.OldestWritableFormat).Max(),
        Changes =
        [
            .. steps.SelectMany(step => step.Changes)
                .Where(change => change.BaseVersion <= start || change.Kind != ChangeKind.Precondition)
                .Select(change => change.BaseVersion > start
                    ? change with { BaseVersion = Change.SameTransaction } : change),
        ],
    };
}

public enum ChangeKind
{
    Put = 0,
    Delete = 1,

    /// <summary>Changes nothing, but rejects the transaction if the object's version has changed.</summary>
    Precondition = 2,
}

/// <summary>One change of one object, bound to the version it was decided on.</summary>
[MessagePackObject]
public sealed record Change
{
    /// <summary>As <see cref="BaseVersion"/>: an earlier change of the transaction has written the object.</summary>
    public const ulong SameTransaction = ulong.MaxValue;

    [Key(0)] public required ChangeKind Kind { get; init; }

    [Key(1)] public required Table Table { get; init; }

    [Key(2)] public required string Key { get; init; }

    /// <summary>The object version that the change requires; 0 if the object must not exist yet.</summary>
    [Key(3)] public ulong BaseVersion { get; init; }

    [Key(4)] public IStoreObject? Value { get; init; }

    public static Change Create(IStoreObject value) =>
        new() { Kind = ChangeKind.Put, Table = TableOf(value), Key = value.Key, Value = value };

    /// <param name="value">a modified copy of the stored object, whose version becomes the precondition</param>
    public static Change Update(IStoreObject value)
    {
        Invariant.Require(value.Meta.Version > 0, "an update is made from a stored object");
        return OnStored(ChangeKind.Put, value, written: value);
    }

    public static Change Delete(IStoreObject value) => OnStored(ChangeKind.Delete, value, written: null);

    public static Change Precondition(IStoreObject value) => OnStored(ChangeKind.Precondition, value, written: null);

    private static Change OnStored(ChangeKind kind, IStoreObject stored, IStoreObject? written) => new()
    {
        Kind = kind, Table = TableOf(stored), Key = stored.Key, BaseVersion = stored.Meta.Version, Value = written,
    };

    public static Table TableOf(IStoreObject value) => StoredKinds.Of(value).Table;
}
