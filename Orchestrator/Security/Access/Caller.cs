using System.Security.Claims;
using Microsoft.AspNetCore.Http;

namespace Orchestrator.Security.Access;

/// <summary>The sender of a request on any listener, stored in <see cref="HttpContext.User"/>.</summary>
/// <param name="name">identifies the caller in messages; never a secret</param>
internal sealed class Caller(string name, AccessRole role) : ClaimsPrincipal
{
    public static Caller Anonymous { get; } = new("anonymous", AccessRole.Anonymous);

    public string Name => name;

    /// <summary>Null unless the caller presented a node certificate.</summary>
    public PeerIdentity? Node { get; init; }

    public static Caller Of(HttpContext http) => http.User as Caller ?? Anonymous;

    public bool Has(Permission permission) => role.Allows(permission);
}
