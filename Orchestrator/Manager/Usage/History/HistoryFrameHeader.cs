using System.Numerics;
using System.Runtime.InteropServices;
using Orchestrator.Control.Usage.History;

namespace Orchestrator.Manager.Usage.History;

/// <summary>Precedes a frame (the usage rows of one time step), in files and on the wire, in memory layout.</summary>
/// <param name="Step">the resolution of the frame's tier, in seconds</param>
/// <param name="Start">in Unix seconds</param>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal readonly record struct HistoryFrameHeader(uint Magic, int Step, long Start, int Rows, uint Checksum)
{
    public const int Size = 24;

    /// <summary>"SNH1". A new layout also needs new file names and a new route.</summary>
    private const uint Version1 = 0x31484E53;

    public int FrameSize => Size + (Rows * HistoryRow.Size);

    public static HistoryFrameHeader Of(HistoryTier tier, long start, int rows) => new(
        Version1, tier.Step, start, rows,
        BitOperations.Crc32C(BitOperations.Crc32C(Version1 ^ (uint)tier.Step, (ulong)start), (uint)rows));

    /// <returns>null unless the bytes begin with a valid header</returns>
    public static HistoryFrameHeader? Read(ReadOnlySpan<byte> bytes) =>
        MemoryMarshal.TryRead(bytes, out HistoryFrameHeader header)
        && HistoryTier.WithStep(header.Step) is { } tier
        && header == Of(tier, header.Start, header.Rows)
        && header.Rows is > 0 and <= UsageRecorder.MaxRows && header.Start % tier.Step == 0
            ? header
            : null;

    public byte[] ToBytes() => MemoryMarshal.AsBytes<HistoryFrameHeader>([this]).ToArray();
}
