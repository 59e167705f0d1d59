namespace Orchestrator.Core.Primitives;

/// <summary>The ANSI control sequences with which programs colour their output, such as <c>ESC[1;31m</c>.</summary>
public static class TerminalCodes
{
    private static ReadOnlySpan<byte> Introducer => "\e["u8;

    public static bool MayOccurIn(ReadOnlySpan<byte> text) => text.IndexOf(Introducer) >= 0;

    /// <summary>An unfinished sequence is kept.</summary>
    public static ReadOnlySpan<byte> Remove(ReadOnlySpan<byte> text)
    {
        var (plain, length) = (new byte[text.Length], 0);
        while (!text.IsEmpty)
        {
            var skipped = LengthOfSequence(text);
            if (skipped == 0)
                plain[length++] = text[0];
            text = text[Math.Max(skipped, 1)..];
        }
        return plain.AsSpan(0, length);
    }

    /// <returns>0 unless the text starts with a sequence: the introducer, its parameters, and a final byte</returns>
    private static int LengthOfSequence(ReadOnlySpan<byte> text)
    {
        if (!text.StartsWith(Introducer))
            return 0;
        var rest = text[Introducer.Length..];
        var final = rest.IndexOfAnyExceptInRange((byte)' ', (byte)'?');
        return final >= 0 && rest[final] is >= (byte)'@' and <= (byte)'~' ? Introducer.Length + final + 1 : 0;
    }
}
