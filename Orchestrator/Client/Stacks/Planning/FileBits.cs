using System.Globalization;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Who may do what with a file, as octal number.</summary>
internal static class FileBits
{
    /// <summary>0444</summary>
    public const uint ReadableByAll = 0x124;

    private const string Key = "mode";
    private const string Octal = "0o";
    private const uint Most = 0xFFF;

    /// <summary>The key <c>mode</c>; null when it is absent or wrong.</summary>
    public static uint? Of(Section section)
    {
        var bits = section.Read(Key, Parse);
        // People mean an octal number; what Docker's tools print is a decimal one.
        if (bits is not null && section.Find(Key) is YamlText { IsQuoted: false, Text: [not '0', ..] text }
            && uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
            section.Warning(Key, $"swarmnet reads {text} as octal 0{text}, but docker reads it as decimal (octal "
                + $"0{Convert.ToString(number, 8)}): write the intended mode with a leading 0");
        return bits;
    }

    /// <exception cref="FormatException">it is none</exception>
    public static uint Parse(string text)
    {
        var digits = text.StartsWith(Octal, StringComparison.Ordinal) ? text[Octal.Length..] : text;
        uint bits = 0;
        foreach (var digit in digits)
            bits = digit is >= '0' and <= '7' && (bits * 8) + (uint)(digit - '0') is <= Most and var next
                ? next
                : throw Wrong();
        return digits.Length > 0 ? bits : throw Wrong();
    }

    private static FormatException Wrong() => new("expected an octal file mode, such as 0440");
}
