using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>How the things of a stack are called, and the labels by which Docker's tools find them.</summary>
internal sealed record StackMarks(string Stack)
{
    private const int LongestName = 63;
    private const int LongestFileName = 64;

    public string NameOf(string key) => $"{Stack}_{key}";

    /// <summary>Of a service or a network.</summary>
    public string HostNameOf(string key) => NameOf(WithoutDots(key));

    /// <summary>Two hyphens keep <c>a.b</c> apart from <c>a-b</c>.</summary>
    public static string WithoutDots(string name) => name.Replace(".", "--", StringComparison.Ordinal);

    /// <param name="isDefined">tests for a key in the same section</param>
    public static void CheckUnique(string key, Section thing, Func<string, bool> isDefined)
    {
        if (key.Contains('.') && isDefined(WithoutDots(key)))
            thing.Error($"would get the same name as {Shown.Short(WithoutDots(key))}: rename one of the two");
    }

    /// <summary>Services and networks are found by their names, as hosts are.</summary>
    public static void CheckName(string name, Section thing)
    {
        if (!IsName(name, LongestName, "-_"))
            thing.Error($"\"{Shown.Short(name)}\" is not a valid name: use at most {LongestName} characters "
                + "(letters, digits, - and _), starting and ending with a letter or digit");
    }

    /// <summary>Of a secret or a config.</summary>
    public static void CheckFileName(string name, Section thing)
    {
        if (!IsName(name, LongestFileName, "-_."))
            thing.Error($"\"{Shown.Short(name)}\" is not a valid name: use at most {LongestFileName} characters "
                + "(letters, digits, -, _ and dots), starting and ending with a letter or digit");
    }

    private static bool IsName(string name, int longest, string signs) => name.Length > 0 && name.Length <= longest
        && char.IsAsciiLetterOrDigit(name[0]) && char.IsAsciiLetterOrDigit(name[^1])
        && name.All(c => char.IsAsciiLetterOrDigit(c) || signs.Contains(c, StringComparison.Ordinal));

    public ImmutableSortedDictionary<string, string> Label(IEnumerable<KeyValuePair<string, string>>? own) =>
        (own ?? []).ToImmutableSortedDictionary(StringComparer.Ordinal).SetItem(StackLabels.Namespace, Stack);
}
