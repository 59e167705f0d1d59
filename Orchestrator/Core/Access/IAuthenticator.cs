using Microsoft.AspNetCore.Http;

namespace Orchestrator.Core.Access;

/// <summary>The part of access control that differs between listeners. Runs after routing.</summary>
public interface IAuthenticator
{
    /// <summary>May also reject the request with an exception that the listener turns into a response.</summary>
    /// <returns><see cref="Caller.Anonymous"/> without a valid credential</returns>
    ValueTask<Caller> AuthenticateAsync(HttpContext http);

    Task DenyAsync(HttpContext http, Caller caller);
}
