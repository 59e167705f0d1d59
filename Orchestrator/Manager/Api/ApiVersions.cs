using System.Globalization;

namespace Orchestrator.Manager.Api;

/// <summary>Docker Engine API versions. Only the minor number changes.</summary>
internal static class ApiVersions
{
    public const int Oldest = 24;
    public const int Newest = 50;

    /// <summary>From this version on, the content type of logs indicates whether they are multiplexed.</summary>
    public const int TypedLogs = 42;

    public static string Text(int minor) => "1." + minor.ToString(CultureInfo.InvariantCulture);

    /// <returns>the path without its prefix, and the requested version: the newest if there is no prefix</returns>
    /// <exception cref="ApiException">the version is not supported</exception>
    public static (string Path, int Minor) StripPrefix(string path)
    {
        if (!path.StartsWith("/v", StringComparison.Ordinal) || path.Length < 3 || !char.IsAsciiDigit(path[2]))
            return (path, Newest);
        var end = path.IndexOf('/', 1);
        var version = end < 0 ? path.AsSpan(2) : path.AsSpan(2, end - 2);
        if (!Version.TryParse(version, out var parsed))
            return (path, Newest);
        if (parsed > new Version(1, Newest))
            throw ApiException.Bad(
                $"client version {parsed} is too new. Maximum supported API version is {Text(Newest)}");
        if (parsed < new Version(1, Oldest))
            throw ApiException.Bad($"client version {parsed} is too old. Minimum supported API version is "
                + $"{Text(Oldest)}, please upgrade your client to a newer version");
        return (end < 0 ? "/" : path[end..], parsed.Minor);
    }
}
