using Orchestrator.Core.Images;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Images;

/// <summary>The <c>X-Registry-Auth</c> header. It is a secret and never appears in responses or messages.</summary>
internal static class RegistryHeader
{
    public const string Name = "X-Registry-Auth";

    /// <returns>the raw value; empty if the client states that it has no credentials; null if absent</returns>
    public static string? Text(HttpContext http) => Text(http.Request.Headers[Name].ToString());

    /// <inheritdoc cref="Text(HttpContext)"/>
    public static string? Text(string header)
    {
        if (header.Length > Limits.RegistryAuth)
            throw ApiException.Bad($"X-Registry-Auth is longer than the limit of {Limits.RegistryAuth} characters");
        return header switch
        {
            "" => null,
            RegistryCredentials.None => "",
            _ => header,
        };
    }

    /// <exception cref="ApiException">the header is malformed</exception>
    public static RegistryCredentials? Credentials(HttpContext http) => Credentials(Text(http) ?? "");

    /// <inheritdoc cref="Credentials(HttpContext)"/>
    public static RegistryCredentials? Credentials(string text) => Text(text) is { Length: > 0 } header
        ? RegistryCredentials.Read(header) ?? throw ApiException.Bad(
            "X-Registry-Auth cannot be read: expected base64-encoded JSON with username, password and serveraddress")
        : null;
}
