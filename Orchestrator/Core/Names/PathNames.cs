using System.Security.Cryptography;
using System.Text;

namespace Orchestrator.Core.Names;

/// <summary>Names the volumes and secrets that hold a Compose file's relative bind mounts (<c>./data</c>, <c>~/x</c>,
/// <c>./../y</c>), identically in every checkout. Changing the encoding would orphan existing data. Pure.</summary>
public static class PathNames
{
    public const string ProjectRoot = "./.";

    /// <summary>The maximum length of a secret's name.</summary>
    private const int MaxLength = 64;

    private const int HashDigits = 10;

    /// <summary>The volume for a folder, or the secret with a path's files: <c>shop_path.data.db</c>.</summary>
    public static string VolumeOrSecretOf(string stack, string name) => Encode($"{stack}_path.", name);

    public static string FileVolumeOf(string stack, string name) => Encode($"{stack}_file.", name);

    /// <summary>The secret of a read-only folder that has never had files.</summary>
    public static string EmptyFolderOf(string stack, string name) => Encode($"{stack}_empty.", name);

    /// <returns>the path of <see cref="VolumeOrSecretOf"/>; null for other objects, and for names with a hash</returns>
    public static string? Decode(string stack, string volume)
    {
        var name = "./" + volume[(volume.IndexOf('.', StringComparison.Ordinal) + 1)..].Replace('.', '/');
        return VolumeOrSecretOf(stack, name) == volume ? name : null;
    }

    /// <returns>empty for the same path; null if the inner path is not inside the outer one</returns>
    public static string? RelativePath(string outer, string inner)
    {
        if (outer == inner)
            return "";
        var prefix = outer == ProjectRoot ? "./" : outer.TrimEnd('/') + "/";
        if (!inner.StartsWith(prefix, StringComparison.Ordinal))
            return null;
        return inner[prefix.Length..].Split('/')[0] == ".." ? null : inner[prefix.Length..];
    }

    public static bool Overlap(string one, string other) =>
        (RelativePath(one, other) ?? RelativePath(other, one)) is not null;

    public static int DepthOf(string name) => name == ProjectRoot ? 0 : name.Count('/');

    public static IEnumerable<string> WithParents(string name)
    {
        for (var end = name.Length; end > 0; end = name.LastIndexOf('/', end - 1))
            yield return name[..end] == "." ? ProjectRoot : name[..end];
    }

    /// <summary>Replaces slashes with dots if that is reversible and fits. Otherwise the name ends in a hash.</summary>
    private static string Encode(string prefix, string name)
    {
        var path = name.StartsWith("./", StringComparison.Ordinal) ? name[2..] : name;
        if (prefix.Length + path.Length <= MaxLength && IsReversible(path))
            return prefix + path.Replace('/', '.');
        var readable = prefix + string.Concat(path.Select(c => char.IsAsciiLetterOrDigit(c) ? c : '-')).Trim('-');
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes(prefix + name));
        var suffix = "--" + Convert.ToHexStringLower(hash)[..HashDigits];
        return readable[..Math.Min(readable.Length, MaxLength - suffix.Length)] + suffix;
    }

    private static bool IsReversible(string path) =>
        path is [.., var last] && char.IsAsciiLetterOrDigit(last) && !path.Contains("--", StringComparison.Ordinal)
        && path.All(c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c is '/' or '-' or '_');
}
