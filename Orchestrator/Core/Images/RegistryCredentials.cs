using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Orchestrator.Core.Images;

/// <summary>The base64-encoded JSON of the header <c>X-Registry-Auth</c>. ToString reveals no secret.</summary>
public sealed class RegistryCredentials
{
    /// <summary>The header value of a client without credentials.</summary>
    public const string None = "e30=";

    /// <summary>Docker Hub's key in Docker's credential store.</summary>
    public const string DockerHubServer = "https://index.docker.io/v1/";

    [JsonPropertyName("username")]
    public string? User { get; init; }

    [JsonPropertyName("password")]
    public string? Password { get; init; }

    /// <summary>Replaces user and password at the token server.</summary>
    [JsonPropertyName("identitytoken")]
    public string? IdentityToken { get; init; }

    /// <summary>A bearer token that is sent to the registry unchanged.</summary>
    [JsonPropertyName("registrytoken")]
    public string? RegistryToken { get; init; }

    /// <summary>The registry that the credentials are for, with or without a scheme.</summary>
    [JsonPropertyName("serveraddress")]
    public string? Server { get; init; }

    /// <summary>True for a copy of a pull secret. Only older records of services have one.</summary>
    [JsonPropertyName("copy")]
    public bool? IsCopy { get; init; }

    [JsonIgnore]
    public bool IsEmpty => string.IsNullOrEmpty(User) && string.IsNullOrEmpty(IdentityToken)
        && string.IsNullOrEmpty(RegistryToken);

    public byte[] ToJson() => JsonSerializer.SerializeToUtf8Bytes(this, CredentialsJson.Default.RegistryCredentials);

    public string ToHeader() => Convert.ToBase64String(ToJson()).Replace('+', '-').Replace('/', '_');

    /// <returns>null if the header is empty or malformed</returns>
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

    /// <summary>Withholds the old credentials of a service that has switched to another registry.</summary>
    /// <returns>the header if it is for the image's registry or has no server address; otherwise empty</returns>
    public static string HeaderFor(string image, string header) =>
        header.Length > 0 && ImageName.TryParse(image, out var name)
            && Read(header)?.Server is { Length: > 0 } server
            && !HostOf(server).Equals(name.Registry, StringComparison.OrdinalIgnoreCase)
            ? ""
            : header;

    /// <summary>The header if it is for one of the images. Call <see cref="HeaderFor"/> before each pull.</summary>
    public static string HeaderForAny(IEnumerable<string> images, string header) =>
        images.Any(image => HeaderFor(image, header).Length > 0) ? header : "";

    /// <summary>Normalizes a configured server address to the registry host used in image names.</summary>
    public static string HostOf(string server)
    {
        var host = server.Split("://", 2)[^1].Split('/')[0];
        return host is "index.docker.io" or "registry-1.docker.io" ? ImageName.DockerHub : host;
    }

    internal string Basic => Convert.ToBase64String(Encoding.UTF8.GetBytes($"{User}:{Password}"));
}

[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(RegistryCredentials))]
public sealed partial class CredentialsJson : JsonSerializerContext;
