using System.Globalization;
using Orchestrator.Client.Stacks.Planning;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>Names that Kubernetes allows and swarmnet does not are shortened, and get a hash to stay unique.</summary>
internal static class ObjectNames
{
    private const int MaxServiceLength = 63;
    private const int MaxFileLength = 64;
    private const int HashLength = 8;

    public static bool IsValid(string name, int maxLength, string symbols) =>
        StackNaming.IsName(name, maxLength, symbols) && !name.Any(char.IsAsciiLetterUpper);

    public static string OfService(string name) =>
        StackNaming.IsName(name, MaxServiceLength, "-_") ? name : Hashed(name, name, MaxServiceLength);

    /// <summary>The name of the secret or config for one key.</summary>
    /// <param name="isAmbiguous">another key of the object differs only in case; names are case-insensitive</param>
    public static string OfFile(string owner, string key, bool isAmbiguous = false)
    {
        var name = $"{owner}.{key}";
        return !isAmbiguous && !owner.Contains('.') && StackNaming.IsName(name, MaxFileLength, "-_.")
            ? name
            : Hashed(name, $"{owner}/{key}", MaxFileLength);
    }

    /// <summary>A prefix of a host name.</summary>
    public static string OfHost(string name, int maxLength) =>
        name[..Math.Min(name.Length, maxLength)].Replace('.', '-').TrimEnd('-');

    private static string Hashed(string name, string identity, int maxLength) =>
        string.Concat(name.Take(maxLength - HashLength - 1)
            .Select(c => char.IsAsciiLetterOrDigit(c) || c == '_' ? c : '-'))
        + "-" + ((uint)StableHash.Of(identity)).ToString("x8", CultureInfo.InvariantCulture);
}
