using System.Buffers.Binary;
using System.Text;

namespace Orchestrator.Core.LogArchive;

public enum RecordKind : byte
{
    /// <summary>A request, an event or an audit entry, as MessagePack.</summary>
    Entry = 0,

    Stdout = 1,
    Stderr = 2,

    /// <summary>Records before this one were lost before they reached the archive.</summary>
    Gap = 3,

    /// <summary>Has no content. It gives a block to a source whose only news is that it is complete.</summary>
    End = 4,
}

/// <param name="Number">increases within a source</param>
public readonly record struct ArchiveRecord(
    long Number, DateTimeOffset Time, RecordKind Kind, ReadOnlyMemory<byte> Content)
{
    /// <summary>The same as <see cref="Time"/>, except for a gap, which covers a period.</summary>
    public DateTimeOffset From => Kind == RecordKind.Gap
        ? new(BinaryPrimitives.ReadInt64LittleEndian(Content.Span), TimeSpan.Zero)
        : Time;

    /// <summary>Only for a gap.</summary>
    public string Cause => Encoding.UTF8.GetString(Content.Span[sizeof(long)..]);

    public static ArchiveRecord Gap(long number, DateTimeOffset from, DateTimeOffset to, ReadOnlySpan<byte> cause)
    {
        var content = new byte[sizeof(long) + cause.Length];
        BinaryPrimitives.WriteInt64LittleEndian(content, Math.Min(from.UtcTicks, to.UtcTicks));
        cause.CopyTo(content.AsSpan(sizeof(long)));
        return new(number, to, RecordKind.Gap, content);
    }
}
