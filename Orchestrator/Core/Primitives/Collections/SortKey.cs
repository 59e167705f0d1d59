using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;

namespace Orchestrator.Core.Primitives.Collections;

/// <summary>A key whose first characters (its head) are packed in a number. Most comparisons read no string.</summary>
internal readonly struct SortKey(string text)
{
    private const int Characters = 8;

    /// <summary>Characters from this value up cannot be encoded in one byte, and end the head.</summary>
    private const char FirstWideChar = (char)0xFF;

    public string Text { get; } = text;

    /// <summary>Never greater than the head of a key that sorts after this one.</summary>
    public ulong Head { get; } = HeadOf(text);

    /// <summary>Ordinal order.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool IsBefore(in SortKey other) =>
        Head != other.Head ? Head < other.Head : string.CompareOrdinal(Text, other.Text) < 0;

    private static ulong HeadOf(string text)
    {
        if (text.Length >= Characters)
        {
            var numbers = MemoryMarshal.Cast<char, ushort>(text.AsSpan());
            var characters = Vector128.Create(numbers[..Characters]);
            if (Vector128.LessThanAll(characters, Vector128.Create((ushort)FirstWideChar)))
                return BinaryPrimitives.ReverseEndianness(
                    Vector128.Narrow(characters, characters).AsUInt64().ToScalar());
        }
        var head = 0UL;
        var length = Math.Min(text.Length, Characters);
        for (var i = 0; i < length; i++)
        {
            var character = text[i];
            if (character >= FirstWideChar)
                return head | (ulong)FirstWideChar << (8 * (Characters - 1 - i));
            head |= (ulong)character << (8 * (Characters - 1 - i));
        }
        return head;
    }
}
