using System.Globalization;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Stacks.Planning;

internal static class FileModes
{
    public const uint ReadableByAll = 0b100_100_100;
    public const uint Permissions = 0b111_111_111;

    private const string Key = "mode";
    private const string Octal = "0o";

    /// <summary>Reads the key <c>mode</c>; null if it is absent or invalid.</summary>
    public static uint? Of(Section section)
    {
        var bits = section.Read(Key, Parse);
        // Users intend an octal number, but Docker's tools print modes in decimal.
        if (bits is not null && section.Find(Key) is YamlText { IsQuoted: false, Text: [not '0', ..] text }
            && uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
            section.Warning(Key, $"swarmnet reads {text} as octal 0{text}, but docker reads it as decimal (octal "
                + $"0{Convert.ToString(number, 8)}): write the intended mode with a leading 0");
        return bits;
    }

    public static uint Parse(string text)
    {
        var digits = text.StartsWith(Octal, StringComparison.Ordinal) ? text[Octal.Length..] : text;
        var significant = digits.TrimStart('0');
        if (digits.Length == 0 || significant.Length > 4 || !significant.All(digit => digit is >= '0' and <= '7'))
            throw new FormatException("expected an octal file mode, such as 0440");
        return Convert.ToUInt32(digits, 8);
    }
}
