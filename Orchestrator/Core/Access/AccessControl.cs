using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Authorization.Policy;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace Orchestrator.Core.Access;

/// <summary>Connects callers and permissions to ASP.NET Core's authentication and authorization.</summary>
public static class AccessControl
{
    private const string Scheme = "Caller";

    /// <summary>Uses the core registrations: the full ones add data protection, which writes key files.</summary>
    public static void AddAccessControl(this IServiceCollection services, IAuthenticator authenticator)
    {
        services.AddAuthenticationCore(options =>
        {
            options.AddScheme<CallerHandler>(Scheme, displayName: null);
            options.DefaultScheme = Scheme;
        });
        services.AddTransient(_ => new CallerHandler(authenticator));
        services.AddAuthorizationCore(options => options.FallbackPolicy = options.DefaultPolicy =
            new AuthorizationPolicyBuilder().AddRequirements(new PermissionRequirement()).Build());
        // Both are stateless. By default they and their dependencies are constructed for every request.
        services.AddSingleton<IPolicyEvaluator, PolicyEvaluator>();
        services.AddSingleton<IAuthorizationMiddlewareResultHandler, AuthorizationMiddlewareResultHandler>();
        services.AddAuthorizationPolicyEvaluator();
    }

    /// <summary>Adds routing, authentication and authorization. Later middleware sees no denied request.</summary>
    public static void UseAccessControl(this IApplicationBuilder app) =>
        app.UseRouting().UseAuthentication().UseAuthorization();

    /// <summary>Declares a route's permission. A route without one is denied to every caller.</summary>
    public static IEndpointConventionBuilder Requires(this IEndpointConventionBuilder route, Verb verb, string kind) =>
        route.WithMetadata(new Permission(verb, kind));

    /// <summary>Also admits a caller with one of these permissions. The handler must authorize each action.</summary>
    public static IEndpointConventionBuilder OrAnyOf(
        this IEndpointConventionBuilder route, IEnumerable<Permission> permissions) =>
        route.WithMetadata(new Alternatives([.. permissions]));

    /// <returns>null when no route matches, or the route declares no permission</returns>
    public static Permission? RequiredPermission(this HttpContext http) =>
        http.GetEndpoint()?.Metadata.GetMetadata<Permission>();

    private sealed record Alternatives(Permission[] Permissions);

    private sealed class PermissionRequirement : IAuthorizationRequirement, IAuthorizationHandler
    {
        public Task HandleAsync(AuthorizationHandlerContext context)
        {
            if (context.Resource is HttpContext http && IsAllowed(http))
                context.Succeed(this);
            return Task.CompletedTask;
        }

        /// <summary>Without a matching route no handler runs: the framework responds with 404 or 405.</summary>
        private static bool IsAllowed(HttpContext http) => http.GetEndpoint() is not RouteEndpoint route
            || (http.RequiredPermission() is { } permission && Caller.Of(http).Has(permission))
            || route.Metadata.GetMetadata<Alternatives>()?.Permissions.Any(Caller.Of(http).Has) == true;
    }

    private sealed class CallerHandler(IAuthenticator authenticator) : IAuthenticationHandler
    {
        private HttpContext _http = null!;

        public Task InitializeAsync(AuthenticationScheme scheme, HttpContext context)
        {
            _http = context;
            return Task.CompletedTask;
        }

        public async Task<AuthenticateResult> AuthenticateAsync() =>
            AuthenticateResult.Success(new AuthenticationTicket(await authenticator.AuthenticateAsync(_http), Scheme));

        public Task ChallengeAsync(AuthenticationProperties? properties) => ForbidAsync(properties);

        public Task ForbidAsync(AuthenticationProperties? properties) =>
            authenticator.DenyAsync(_http, Caller.Of(_http));
    }
}
