using System.Buffers.Binary;
using System.Text;

namespace Orchestrator.Core.Primitives.Tunnels;

/// <summary>A frame's first byte. Kinds up to <see cref="Error"/> are ordered and use flow-control credit.</summary>
public enum TaskFrameKind : byte
{
    /// <summary>Standard input, standard output, part of an archive or of a TCP stream.</summary>
    Data = 0,

    /// <summary>Standard error, or a warning of a copy.</summary>
    Stderr = 1,

    /// <summary>Half-close: the sender has no more <see cref="Data"/>.</summary>
    End = 2,

    /// <summary>The node's first frame on success. For an upload, it names the archive's root entry.</summary>
    Ready = 3,

    /// <summary>The node's last frame on success: the exit code as a number.</summary>
    Exit = 4,

    /// <summary>The last frame on failure: one byte of <see cref="TaskFailure"/>, then a message.</summary>
    Error = 5,

    /// <summary>A number: the credit of the frames that the sender has consumed.</summary>
    Credit = 6,

    /// <summary>A number: columns in the high 16 bits, rows in the low 16 bits.</summary>
    Resize = 7,

    /// <summary>A number: a Linux signal.</summary>
    Signal = 8,
}

public enum TaskFailure : byte
{
    Failed = 0,
    NotFound = 1,
    Unavailable = 2,
}

/// <summary>On the wire: the kind, the payload's length in four bytes, the payload. Numbers are big-endian.</summary>
public readonly record struct TaskFrame(TaskFrameKind Kind, ReadOnlyMemory<byte> Payload)
{
    public const int HeaderBytes = 5;

    /// <summary>A whole frame fits into one chunk of a node stream.</summary>
    public const int MaxPayloadBytes = (64 * 1024) - HeaderBytes;

    private const int MaxMessageChars = 8000;

    /// <summary>The flow-control credit it uses. The fixed part limits how many tiny frames can be queued.</summary>
    public int Cost => Payload.Length + 64;

    /// <summary>Ordered frames are queued, and need credit. The others overtake them.</summary>
    internal bool IsOrdered => Kind <= TaskFrameKind.Error;

    public int Number => Payload.Length == sizeof(int)
        ? BinaryPrimitives.ReadInt32BigEndian(Payload.Span)
        : throw new InvalidDataException($"a frame of the kind {Kind} must hold 4 bytes, not {Payload.Length}");

    public (ushort Columns, ushort Rows) Size => ((ushort)(Number >>> 16), (ushort)Number);

    public string Text => Encoding.UTF8.GetString(Payload.Span);

    public static TaskFrame Of(TaskFrameKind kind, string text = "") => new(kind, Encoding.UTF8.GetBytes(text));

    public static TaskFrame Of(TaskFrameKind kind, int number)
    {
        var payload = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(payload, number);
        return new(kind, payload);
    }

    public static TaskFrame Resize(ushort columns, ushort rows) => Of(TaskFrameKind.Resize, (columns << 16) | rows);

    public static TaskFrame Error(TaskFailure failure, string message) =>
        Of(TaskFrameKind.Error, (char)failure + message[..Math.Min(message.Length, MaxMessageChars)]);

    public int CopyTo(Span<byte> target)
    {
        WriteHeader(target);
        Payload.Span.CopyTo(target[HeaderBytes..]);
        return HeaderBytes + Payload.Length;
    }

    internal void WriteHeader(Span<byte> target)
    {
        target[0] = (byte)Kind;
        BinaryPrimitives.WriteInt32BigEndian(target[1..], Payload.Length);
    }

    public byte[] ToBytes()
    {
        var bytes = new byte[HeaderBytes + Payload.Length];
        CopyTo(bytes);
        return bytes;
    }
}

public sealed class TaskAccessException(TaskFailure failure, string message) : IOException(message)
{
    public TaskFailure Failure => failure;
}
