using System.Numerics;
using System.Runtime.InteropServices;
using Orchestrator.Control.Usage.History;

namespace Orchestrator.Manager.Usage.History;

/// <summary>The header of a frame, which holds the usage samples of services and nodes for one time step. It is stored
/// and sent exactly as it is laid out in memory.</summary>
/// <param name="Step">the resolution, in seconds</param>
/// <param name="Start">the start of the time step, in Unix seconds</param>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal readonly record struct HistoryFrameHeader(uint Magic, int Step, long Start, int Rows, uint Checksum)
{
    public const int Size = 24;

    /// <summary>"SNH1". A new layout also needs new file names and a new HTTP route.</summary>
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
