using System.Text;
using System.Text.Json.Nodes;

namespace Orchestrator.Core.Images;

/// <summary>Reads the object <c>auths</c> of Docker's <c>config.json</c>.</summary>
public static class RegistryLogins
{
    /// <returns>null if there are no credentials for the server</returns>
    /// <exception cref="FormatException">its field <c>auth</c> is invalid</exception>
    public static RegistryCredentials? Find(JsonNode? logins, string server) =>
        Read((logins as JsonObject)?.FirstOrDefault(entry => IsSame(entry.Key, server)).Value, server);

    /// <returns>the login whose key has the longest path that contains the image, and that length. Any other login for
    /// the registry has rank 0 without a path, and -1 with one</returns>
    public static (RegistryCredentials? Login, int Rank) FindFor(JsonNode? logins, ImageName image)
    {
        var server = ServerOf(image.Registry);
        var best = (logins as JsonObject ?? []).Where(entry => IsSame(entry.Key, server))
            .Select(entry => (entry.Value, Rank: RankOf(entry.Key))).DefaultIfEmpty().MaxBy(entry => entry.Rank);
        return (Read(best.Value, server), best.Rank);

        int RankOf(string key)
        {
            var path = key.Split("://")[^1].Split('/', 2).ElementAtOrDefault(1)?.Trim('/');
            if (path is null or "" or "v1" or "v2") // API versions, as in Docker Hub's key
                return 0;
            return $"{image.Path}/".StartsWith($"{path}/", StringComparison.Ordinal) ? path.Length : -1;
        }
    }

    private static RegistryCredentials? Read(JsonNode? entry, string server)
    {
        if (entry is not JsonObject login)
            return null;
        var (user, password) = (Text(login["username"]), Text(login["password"]));
        if (Text(login["auth"]) is { } pair)
            (user, password) = Decode(pair);
        var found = new RegistryCredentials
        {
            User = user, Password = password, IdentityToken = Text(login["identitytoken"]), Server = server,
            RegistryToken = Text(login["registrytoken"]),
        };
        return found.IsEmpty ? null : found;
    }

    /// <summary>The server name under which Docker stores the credentials of a registry.</summary>
    public static string ServerOf(string registry) =>
        registry == ImageName.DockerHub ? RegistryCredentials.DockerHubServer : registry;

    /// <summary>Ignores a scheme and a path, which users and older Docker clients add.</summary>
    public static bool IsSame(string key, string server) =>
        RegistryCredentials.HostOf(key).Equals(RegistryCredentials.HostOf(server), StringComparison.OrdinalIgnoreCase);

    public static string? Text(JsonNode? node) =>
        node is JsonValue value && value.TryGetValue<string>(out var text) && text.Length > 0 ? text : null;

    private static (string User, string Password) Decode(string pair)
    {
        var text = Encoding.UTF8.GetString(Convert.FromBase64String(pair)).TrimEnd('\0');
        var colon = text.IndexOf(':');
        return colon > 0 ? (text[..colon], text[(colon + 1)..]) : throw new FormatException("expected USER:PASSWORD");
    }
}
