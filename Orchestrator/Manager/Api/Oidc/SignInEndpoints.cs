using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Oidc;

/// <summary>The routes with which the CLI and the web UI obtain a token. They need no credential.</summary>
internal sealed class SignInEndpoints(ApiContext context)
{
    private const string Path = "/swarmnet/v1/sign-in";
    private const string Kind = "sign-in";

    /// <summary>Counts successful requests too, because anyone can make the manager call the provider.</summary>
    private readonly LoginLimiter _rateLimiter = new();

    public static bool Handles(HttpContext http) =>
        http.GetEndpoint()?.Metadata.GetMetadata<SignInEndpoints>() is not null;

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet(Path, ListAsync).WithMetadata(this).Requires(Verb.Read, Kind);
        routes.MapPost($"{Path}/{{name}}/start", StartAsync).WithMetadata(this).Requires(Verb.Read, Kind);
        routes.MapPost($"{Path}/{{name}}/token", RedeemAsync).WithMetadata(this).Requires(Verb.Read, Kind);
    }

    private Task ListAsync(HttpContext http) => Respond.JsonAsync(http, new SignInProvidersDto
    {
        Providers =
        [
            .. context.RequireManager(http).State.All(StoredKinds.IdentityProviders).Values
                .Where(provider => provider.SignIn).Select(provider => provider.Name).Order(StringComparer.Ordinal),
        ],
    }, OidcJson.Wire.SignInProvidersDto);

    private async Task StartAsync(HttpContext http)
    {
        var flows = await FlowsAsync(http);
        var request = await RequestBody.ReadAsync(http, OidcJson.Wire.SignInRequestDto);
        var ids = context.RequireManager(http).Ids;
        var start = request.RedirectUri is { } uri
            ? flows.StartWithRedirect(uri, request.Offline, ids)
            : await flows.StartWithDeviceCodeAsync(request.Offline, ids, http.RequestAborted);
        await Respond.JsonAsync(http, start, OidcJson.Wire.SignInStartDto);
    }

    private async Task RedeemAsync(HttpContext http)
    {
        var flows = await FlowsAsync(http);
        var result = await flows.RedeemAsync(
            await RequestBody.ReadAsync(http, OidcJson.Wire.SignInGrantDto), http.RequestAborted);
        await Respond.JsonAsync(http, result, OidcJson.Wire.SignInResultDto);
    }

    private async Task<SignInFlows> FlowsAsync(HttpContext http)
    {
        var (manager, name) = (context.RequireManager(http), http.RouteText("name"));
        if (manager.State.All(StoredKinds.IdentityProviders).GetValueOrDefault(name) is not { SignIn: true } provider)
            throw ApiException.Missing($"identity provider {name} does not exist, or offers no login");
        if (http.Request.ContentLength is not <= RequestBody.SmallLimit)
            throw new ApiException(StatusCodes.Status413PayloadTooLarge,
                $"a Content-Length of at most {RequestBody.SmallLimit} is required");
        try
        {
            _rateLimiter.Charge(http, manager.Time);
        }
        catch (ApiException e)
        {
            throw new ApiException(e.Status, "too many login requests from this address: retry in a few seconds");
        }
        http.Response.Headers.CacheControl = "no-store";
        return new SignInFlows(provider, await IssuerCache.Of(provider, manager.Time).GetAsync(), manager.Time);
    }
}
