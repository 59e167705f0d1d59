namespace Orchestrator.Core.Model;

/// <summary>Names of plugins, extension points and phases, as manifests and the API spell them.</summary>
public static class PluginTerms
{
    /// <summary>Short enough for the path of a Unix socket.</summary>
    public const int MaxNameLength = 40;

    public const string NameRule = "use up to 40 lower-case letters, digits and hyphens, starting with a letter";

    public static ImmutableArray<ExtensionPoints> AllPoints { get; } =
        [.. Enum.GetValues<ExtensionPoints>().Where(point => point != ExtensionPoints.None)];

    public static bool IsName(string text) => text.Length is > 0 and <= MaxNameLength
        && char.IsAsciiLetterLower(text[0])
        && text.All(c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c == '-');

    public static ImmutableArray<string> Of(ExtensionPoints points) =>
        [.. AllPoints.Where(point => points.HasFlag(point)).Select(point => point.ToString().ToLowerInvariant())];

    public static string Of(PluginPhase phase) => phase.ToString().ToLowerInvariant();
}
