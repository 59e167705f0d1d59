using System.Globalization;

namespace Orchestrator.Raft.Log;

/// <summary>
/// The files in the log's directory: <c>lock</c>, <c>hardstate</c>, <c>keys</c>, <c>INDEX.log</c> (segment, by its
/// first index), <c>INDEX.snap</c> (by its last index), <c>INDEX.receive</c> (a partially received snapshot),
/// <c>*.tmp</c> (incomplete, safe to delete), <c>*.damaged</c> (quarantined). An index has 20 digits.
/// </summary>
internal static class DataFiles
{
    public const string Lock = "lock";
    public const string HardState = "hardstate";
    public const string Keys = "keys";
    public const string LibraryScratch = "library.tmp";
    public const string SegmentSuffix = ".log";
    public const string SnapshotSuffix = ".snap";
    public const string ReceiveSuffix = ".receive";
    public const string TemporarySuffix = ".tmp";
    public const string DamagedSuffix = ".damaged";

    private const int Digits = 20;

    public static string Segment(string directory, ulong firstIndex) => Named(directory, firstIndex, SegmentSuffix);

    public static string Snapshot(string directory, ulong index) => Named(directory, index, SnapshotSuffix);

    public static string Receive(string directory, ulong index) => Named(directory, index, ReceiveSuffix);

    public static ImmutableArray<ulong> Indexes(string directory, string suffix) =>
    [
        .. Directory.EnumerateFiles(directory)
            .Select(path => IndexOf(Path.GetFileName(path), suffix))
            .OfType<ulong>()
            .Order(),
    ];

    private static ulong? IndexOf(string name, string suffix) =>
        name.Length == Digits + suffix.Length
        && name.EndsWith(suffix, StringComparison.Ordinal)
        && ulong.TryParse(name.AsSpan(0, Digits), NumberStyles.None, CultureInfo.InvariantCulture, out var index)
            ? index
            : null;

    private static string Named(string directory, ulong index, string suffix) =>
        Path.Combine(directory, index.ToString("D20", CultureInfo.InvariantCulture) + suffix);
}
