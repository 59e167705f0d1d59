using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Builds the names of a stack's objects, and the label by which Docker's tools find them.</summary>
internal sealed record StackNaming(string Stack)
{
    private const int MaxNameLength = 63;
    private const int MaxFileNameLength = 64;

    public string NameOf(string key) => $"{Stack}_{key}";

    /// <summary>The name of a service or network.</summary>
    public string HostNameOf(string key) => NameOf(WithoutDots(key));

    /// <summary>A template for the name that Docker Compose gives the container, such as <c>shop-web-1</c>.</summary>
    /// <returns>null for a job, and for tasks that have the host name of their node or of another task</returns>
    public static string? StableHostnameOf(ServiceSpecDto spec)
    {
        if (spec.Mode is not ({ Replicated: not null } or { Global: not null })
            || spec.TaskTemplate!.Networks is null or [{ Target: "host" }])
            return null;
        var isGlobal = spec.Mode.Global is not null;
        return Core.Model.StableHostnames.Format(spec.Name!, isGlobal, isGlobal ? "{{.Node.ID}}" : "{{.Task.Slot}}");
    }

    /// <summary>Two hyphens keep <c>a.b</c> apart from <c>a-b</c>.</summary>
    public static string WithoutDots(string name) => name.Replace(".", "--", StringComparison.Ordinal);

    /// <param name="isDefined">tests for a key in the same section</param>
    public static void CheckUnique(string key, Section section, Func<string, bool> isDefined)
    {
        if (key.Contains('.') && isDefined(WithoutDots(key)))
            section.Error($"would get the same name as {Excerpt.Of(WithoutDots(key))}: rename one of the two");
    }

    /// <summary>For services and networks, whose names are used in DNS.</summary>
    public static void CheckName(string name, Section section)
    {
        if (!IsName(name, MaxNameLength, "-_"))
            section.Error($"\"{Excerpt.Of(name)}\" is not a valid name: use at most {MaxNameLength} characters "
                + "(letters, digits, - and _), starting and ending with a letter or digit");
    }

    public static void CheckSecretOrConfigName(string name, Section section)
    {
        if (!IsName(name, MaxFileNameLength, "-_."))
            section.Error($"\"{Excerpt.Of(name)}\" is not a valid name: use at most {MaxFileNameLength} characters "
                + "(letters, digits, -, _ and dots), starting and ending with a letter or digit");
    }

    public static bool IsName(string name, int maxLength, string symbols) => name.Length > 0 && name.Length <= maxLength
        && char.IsAsciiLetterOrDigit(name[0]) && char.IsAsciiLetterOrDigit(name[^1])
        && name.All(c => char.IsAsciiLetterOrDigit(c) || symbols.Contains(c, StringComparison.Ordinal));

    public ImmutableSortedDictionary<string, string> Label(IEnumerable<KeyValuePair<string, string>>? labels) =>
        (labels ?? []).ToImmutableSortedDictionary(StringComparer.Ordinal).SetItem(StackLabels.Namespace, Stack);
}
