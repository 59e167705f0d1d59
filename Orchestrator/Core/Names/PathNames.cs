using System.Security.Cryptography;
using System.Text;

namespace Orchestrator.Core.Names;

/// <summary>Names the objects that hold a Compose file's relative bind mounts (<c>./data</c>, <c>~/x</c>,
/// <c>./../y</c>), identically in every checkout. A path is either copied into a volume or, if it is read-only,
/// uploaded as a secret. Changing the encoding would orphan existing data. Pure.</summary>
public static class PathNames
{
    public const string ProjectRoot = "./.";

    private const string HostPathPrefix = "host-path.";
    private const int MaxSecretNameLength = 64;

    private const int HashDigits = 10;

    /// <summary>For example, <c>shop_path.data.db</c> for the path <c>./data/db</c> of the stack "shop".</summary>
    public static string VolumeOrSecretOf(string stack, string path) => Encode($"{stack}_path.", path);

    public static string FileVolumeOf(string stack, string path) => Encode($"{stack}_file.", path);

    /// <summary>For a path in a container: <c>shop_db.var.lib.db</c> for <c>/var/lib/db</c> of shop_db.</summary>
    public static string AnonymousVolumeOf(string service, string target) => Encode($"{service}.", $".{target}");

    /// <summary>For the record of an absolute path: <c>host-path.srv.db</c> for <c>/srv/db</c>.</summary>
    public static string OfHostPath(string path) => Encode(HostPathPrefix, $".{MountSources.Normalize(path)}");

    /// <summary>Whether a volume's name is one of <see cref="OfHostPath"/>, which no mount may have.</summary>
    public static bool IsHostPath(string volume) => volume.StartsWith(HostPathPrefix, StringComparison.Ordinal);

    /// <summary>The names that the path's volume can have: that of a file, then that of a folder.</summary>
    public static string[] VolumesOf(string stack, string path) =>
        [FileVolumeOf(stack, path), VolumeOrSecretOf(stack, path)];

    /// <summary>The name of the secret that is uploaded for a read-only folder that has never had files.</summary>
    public static string EmptyFolderOf(string stack, string path) => Encode($"{stack}_empty.", path);

    /// <returns>the path of <see cref="VolumeOrSecretOf"/>; null for other objects, and for names with a hash</returns>
    public static string? Decode(string stack, string volume)
    {
        var path = DecodeFolderOrFile(stack, volume);
        return path is not null && VolumeOrSecretOf(stack, path) == volume ? path : null;
    }

    /// <summary>Like <see cref="Decode"/>, but also for the names of <see cref="FileVolumeOf"/>.</summary>
    public static string? DecodeFolderOrFile(string stack, string volume)
    {
        var path = "./" + volume[(volume.IndexOf('.', StringComparison.Ordinal) + 1)..].Replace('.', '/');
        return VolumesOf(stack, path).Contains(volume) ? path : null;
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

    public static int DepthOf(string path) => path == ProjectRoot ? 0 : path.Count('/');

    public static IEnumerable<string> WithParents(string path)
    {
        for (var end = path.Length; end > 0; end = path.LastIndexOf('/', end - 1))
            yield return path[..end] == "." ? ProjectRoot : path[..end];
    }

    /// <summary>Replaces slashes with dots if that is reversible and fits. Otherwise the name ends in a hash.</summary>
    private static string Encode(string prefix, string path)
    {
        var trimmed = path.StartsWith("./", StringComparison.Ordinal) ? path[2..] : path;
        if (prefix.Length + trimmed.Length <= MaxSecretNameLength && IsReversible(trimmed))
            return prefix + trimmed.Replace('/', '.');
        var readable = prefix + string.Concat(trimmed.Select(c => char.IsAsciiLetterOrDigit(c) ? c : '-')).Trim('-');
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes(prefix + path));
        var suffix = "--" + Convert.ToHexStringLower(hash)[..HashDigits];
        return readable[..Math.Min(readable.Length, MaxSecretNameLength - suffix.Length)] + suffix;
    }

    private static bool IsReversible(string path) =>
        path is [.., var last] && char.IsAsciiLetterOrDigit(last) && !path.Contains("--", StringComparison.Ordinal)
        && path.All(c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c is '/' or '-' or '_');
}
