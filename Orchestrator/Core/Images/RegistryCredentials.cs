using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Orchestrator.Core.Images;

/// <summary>
/// What opens a registry, as clients send it in the header <c>X-Registry-Auth</c>: JSON in base64. A secret: it says
/// nothing of itself when it is printed.
/// </summary>
public sealed class RegistryCredentials
{
    /// <summary>The header of a client that has none.</summary>
    public const string None = "e30=";

    /// <summary>What docker calls Docker Hub where it keeps credentials.</summary>
    public const string DockerHubServer = "https://index.docker.io/v1/";

    [JsonPropertyName("username")]
    public string? User { get; init; }

    [JsonPropertyName("password")]
    public string? Password { get; init; }

    /// <summary>Stands for user and password where tokens are given.</summary>
    [JsonPropertyName("identitytoken")]
    public string? IdentityToken { get; init; }

    /// <summary>Shown to the registry as it is.</summary>
    [JsonPropertyName("registrytoken")]
    public string? RegistryToken { get; init; }

    /// <summary>The registry that they are for, with or without a scheme.</summary>
    [JsonPropertyName("serveraddress")]
    public string? Server { get; init; }

    /// <summary>True for a copy of a pull secret, which an older leader cannot read itself.</summary>
    [JsonPropertyName("copy")]
    public bool? IsCopy { get; set; }

    [JsonIgnore]
    public bool IsEmpty => string.IsNullOrEmpty(User) && string.IsNullOrEmpty(IdentityToken)
        && string.IsNullOrEmpty(RegistryToken);

    public byte[] ToJson() => JsonSerializer.SerializeToUtf8Bytes(this, CredentialsJson.Default.RegistryCredentials);

    public string ToHeader() => Convert.ToBase64String(ToJson()).Replace('+', '-').Replace('/', '_');

    /// <returns>null: the header is not what it should be</returns>
    public static RegistryCredentials? Read(string header)
    {
        if (header.Length == 0)
            return null; // the parser would throw, which is slow
        var text = header.Replace('-', '+').Replace('_', '/').TrimEnd('=');
        var json = new byte[text.Length];
        if (!Convert.TryFromBase64String(text + new string('=', (4 - (text.Length % 4)) % 4), json, out var length))
            return null;
        try
        {
            return JsonSerializer.Deserialize(json.AsSpan(0, length), CredentialsJson.Default.RegistryCredentials);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>
    /// The header when it may be shown to the image's registry, else nothing: a service may get an image of another
    /// registry and keep its credentials. Those that name no registry are for any.
    /// </summary>
    public static string HeaderFor(string image, string header) =>
        header.Length > 0 && ImageName.TryParse(image, out var name)
            && Read(header)?.Server is { Length: > 0 } server
            && !HostOf(server).Equals(name.Registry, StringComparison.OrdinalIgnoreCase)
            ? ""
            : header;

    /// <summary>The header if it is for one of the images. Call <see cref="HeaderFor"/> before each pull.</summary>
    public static string HeaderForAny(IEnumerable<string> images, string header) =>
        images.Any(image => HeaderFor(image, header).Length > 0) ? header : "";

    /// <summary>The registry as images name it, of an address as people and configurations write it.</summary>
    public static string HostOf(string server)
    {
        var start = server.IndexOf("://", StringComparison.Ordinal) is var scheme and >= 0 ? scheme + 3 : 0;
        var end = server.IndexOf('/', start);
        var host = end < 0 ? server[start..] : server[start..end];
        return host is "index.docker.io" or "registry-1.docker.io" ? ImageName.DockerHub : host;
    }

    internal string Basic => Convert.ToBase64String(Encoding.UTF8.GetBytes($"{User}:{Password}"));
}

[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(RegistryCredentials))]
internal sealed partial class CredentialsJson : JsonSerializerContext;
