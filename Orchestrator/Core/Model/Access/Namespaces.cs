namespace Orchestrator.Core.Model;

/// <summary>Names of namespaces. Objects hold a name's stored form: empty for <see cref="Default"/>.</summary>
public static class Namespaces
{
    public const string Default = "default";

    /// <summary>In a <see cref="RoleBinding"/>: all namespaces, and the objects that belong to none.</summary>
    public const string All = "*";

    public const int MaxLength = 32;

    public const string Rule = "1 to 32 lower-case letters, digits and hyphens, with no hyphen at either end";

    /// <summary>A DNS label in lower case, so it contains no separator of qualified names.</summary>
    public static bool IsValid(string name) => name is { Length: > 0 and <= MaxLength } and [not '-', ..]
        and [.., not '-'] && name.All(c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c == '-');

    public static string ToStored(string name) => name == Default ? "" : name;

    public static string FromStored(string stored) => stored.Length == 0 ? Default : stored;

    /// <summary>A name that is unique in the cluster. No valid name of an object contains a slash.</summary>
    public static string Qualify(string stored, string name) => stored.Length == 0 ? name : $"{stored}/{name}";

    /// <summary>The flag to append to a suggested command, which would otherwise use the user's namespace.</summary>
    public static string Flag(string stored) => stored.Length == 0 ? "" : $" --namespace {stored}";

    /// <summary>Names an object in a message that is read in the namespace <paramref name="reader"/>.</summary>
    public static string Describe(string reader, Service service) =>
        service.Namespace == reader ? service.Spec.Name : "a service of another namespace";
}

/// <summary>A stored object whose name is unique only within its namespace.</summary>
public interface INamespaced
{
    /// <summary>Empty for <see cref="Namespaces.Default"/>. Never changes.</summary>
    string Namespace { get; }
}
