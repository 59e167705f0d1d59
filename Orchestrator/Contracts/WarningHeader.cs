namespace Orchestrator.Contracts;

/// <summary>Carries the warnings of a successful response whose body has no field for them, one in each line.</summary>
public static class WarningHeader
{
    public const string Name = "X-Swarmnet-Warning";

    /// <summary>Clients limit the size of a response's headers.</summary>
    private const int MaxWarnings = 10;

    private const int MaxLength = 1000;

    /// <summary>Percent-encoded, because a header holds only ASCII. Spaces stay, for readers of the raw text.</summary>
    public static string[] Encode(IEnumerable<string> warnings) =>
    [
        .. warnings.Take(MaxWarnings).Select(text => Uri.EscapeDataString(text[..Math.Min(text.Length, MaxLength)])
            .Replace("%20", " ", StringComparison.Ordinal)),
    ];

    /// <summary>A proxy may have joined the lines with commas.</summary>
    public static IEnumerable<string> Decode(IEnumerable<string> lines) =>
        lines.SelectMany(line => line.Split(',', StringSplitOptions.TrimEntries)).Select(Uri.UnescapeDataString);
}
