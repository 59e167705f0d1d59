using Microsoft.AspNetCore.Http;
using Orchestrator.Core.Images;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Images;

/// <summary>The header <c>X-Registry-Auth</c>: a secret, which is in no answer and no message.</summary>
internal static class RegistryHeader
{
    public const string Name = "X-Registry-Auth";

    /// <returns>as it came; empty when the client says that it has none; null when the header is not there</returns>
    /// <exception cref="ApiException">it is too long</exception>
    public static string? Text(HttpContext http)
    {
        var header = http.Request.Headers[Name].ToString();
        if (header.Length > Limits.RegistryAuth)
            throw ApiException.Bad($"X-Registry-Auth is longer than the limit of {Limits.RegistryAuth} characters");
        return header switch
        {
            "" => null,
            RegistryCredentials.None => "",
            _ => header,
        };
    }

    /// <returns>null: none</returns>
    /// <exception cref="ApiException">it cannot be read</exception>
    public static RegistryCredentials? Credentials(HttpContext http) => Text(http) is { Length: > 0 } header
        ? RegistryCredentials.Read(header) ?? throw ApiException.Bad(
            "X-Registry-Auth cannot be read: expected base64-encoded JSON with username, password and serveraddress")
        : null;
}
