using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Orchestrator.Control.Usage.History;

/// <summary>
/// One sample of a time series. It holds either the resource usage of a service or node during one interval, or a
/// <see cref="ChartAnnotation"/> for a service's deployments and scaling in that interval. The 32 bytes
/// are stored and sent as they are in memory, little-endian: never change the layout.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
public struct HistoryRow
{
    public const int Size = 32;
    public const int Metrics = 11;

    // A value is a float with 6 bits of exponent and 10 of mantissa: 2^-16 to 2^48, within 0.05%.
    private const int DroppedBits = 13;
    private const int Bias = (127 - 16) << 10;
    private const ushort Missing = ushort.MaxValue;

    private ulong _key;
    private Payload _payload;
    private ushort _checksum;

    /// <summary>Identifies the series. Usage has an even key. A service's annotations have that key plus 1.</summary>
    public readonly ulong Key => _key;

    public readonly ChartAnnotation Annotation =>
        MemoryMarshal.Read<ChartAnnotation>(MemoryMarshal.AsBytes((ReadOnlySpan<ushort>)_payload));

    /// <summary>NaN if it is unknown.</summary>
    public readonly float this[UsageMetric metric] => _payload[(int)metric] switch
    {
        Missing => float.NaN,
        0 => 0,
        var code => BitConverter.Int32BitsToSingle((code + Bias) << DroppedBits),
    };

    public static ulong KeyOf(ServiceId service) => StableHash.Of(service.Value, 1) & ~1UL;

    public static ulong KeyOf(NodeId node) => StableHash.Of(node.Value, 2) & ~1UL;

    public static ulong AnnotationKeyOf(ulong key) => key | 1;

    /// <param name="values">indexed by <see cref="UsageMetric"/></param>
    public static HistoryRow Of(ulong key, ReadOnlySpan<float> values)
    {
        var row = new HistoryRow { _key = key };
        for (var i = 0; i < Metrics; i++)
            row._payload[i] = Encode(values[i]);
        return row;
    }

    public static HistoryRow Of(ulong key, ChartAnnotation annotation)
    {
        var row = new HistoryRow { _key = AnnotationKeyOf(key) };
        MemoryMarshal.Write(MemoryMarshal.AsBytes((Span<ushort>)row._payload), in annotation);
        return row;
    }

    /// <summary>Downsamples: combines several samples into one for a longer interval.</summary>
    /// <param name="rows">at least one, with the same key, oldest first</param>
    public static HistoryRow Merge(ReadOnlySpan<HistoryRow> rows)
    {
        var key = rows[0].Key;
        if (key == AnnotationKeyOf(key))
        {
            var annotation = rows[0].Annotation;
            foreach (var row in rows[1..])
                annotation = annotation.MergeWith(row.Annotation);
            return Of(key, annotation);
        }
        var sums = default(MetricAccumulator);
        foreach (var row in rows)
            for (UsageMetric metric = 0; (int)metric < Metrics; metric++)
                sums.Add(metric, row[metric]);
        return sums.ToRow(key);
    }

    /// <param name="start">the start of the sample's interval in Unix seconds; at any other, it is not intact</param>
    public readonly HistoryRow WithChecksum(long start) => this with { _checksum = ChecksumAt(start) };

    public readonly bool IsIntact(long start) => _checksum == ChecksumAt(start);

    private readonly ushort ChecksumAt(long start)
    {
        var crc = BitOperations.Crc32C(BitOperations.Crc32C(uint.MaxValue, (ulong)start), _key);
        foreach (var value in _payload)
            crc = BitOperations.Crc32C(crc, value);
        return (ushort)(crc ^ (crc >> 16));
    }

    private static ushort Encode(float value)
    {
        if (!float.IsFinite(value) || value < 0)
            return Missing;
        var rounded = (BitConverter.SingleToInt32Bits(value) + (1 << (DroppedBits - 1))) >> DroppedBits;
        return (ushort)Math.Clamp(rounded - Bias, 0, Missing - 1);
    }

    [InlineArray(Metrics)]
    private struct Payload
    {
        private ushort _first;
    }
}
