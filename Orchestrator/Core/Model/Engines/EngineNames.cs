namespace Orchestrator.Core.Model;

/// <summary>The names of volumes and networks in a node's engine, which has no namespaces:
/// <c>swarmnet-ns_blue_data</c>. The default namespace has no prefix.</summary>
public static class EngineNames
{
    /// <summary>The underscore after it ends the namespace's name, which cannot contain one.</summary>
    public const string Prefix = "swarmnet-ns_";

    /// <param name="ns">the namespace in its stored form: empty for the default one</param>
    public static string Of(string ns, string name) => ns.Length == 0 ? name : $"{Prefix}{ns}_{name}";

    /// <returns>empty for the default namespace</returns>
    public static string NamespaceOf(string engineName)
    {
        var end = engineName.StartsWith(Prefix, StringComparison.Ordinal) ? engineName.IndexOf('_', Prefix.Length) : -1;
        return end < 0 ? "" : engineName[Prefix.Length..end];
    }

    public static string DisplayName(string engineName) => NamespaceOf(engineName) is { Length: > 0 } ns
        ? engineName[(Prefix.Length + ns.Length + 1)..]
        : engineName;

    /// <summary>The arguments that select the object in a suggested command.</summary>
    public static string Arguments(string engineName) =>
        DisplayName(engineName) + Namespaces.Flag(NamespaceOf(engineName));

    /// <summary>Volume plugins may ignore case, or take a name as a path.</summary>
    /// <param name="name">with templates expanded</param>
    /// <returns>why the name could refer to an object of another namespace; null if it cannot</returns>
    public static string? ProblemOf(string ns, string name)
    {
        if (name.Contains(Prefix, StringComparison.OrdinalIgnoreCase))
            return $"the name '{name}' contains {Prefix}, which is reserved for namespaces: choose another name";
        if (ns.Length > 0 && name.Contains('/', StringComparison.Ordinal))
            return $"the name '{name}' contains a slash, which only the namespace {Namespaces.Default} allows";
        return null;
    }
}
